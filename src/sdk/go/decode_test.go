package confman

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/big"
	"net/netip"
	"net/url"
	"reflect"
	"strings"
	"testing"
	"time"
)

const secret = "hunter2"

// entriesOf reads lines like "key=string" and "key:=json".
// A leading "^" marks an entry of the parent, and "!" a secret.
func entriesOf(lines string) []entry {
	var entries []entry
	for line := range strings.FieldsSeq(lines) {
		key, value, _ := strings.Cut(line, "=")
		e := entry{Key: strings.Trim(key, "^!:"), Value: value, Type: "string", Secret: line[0] == '!'}
		if strings.HasSuffix(key, ":") {
			e.Type = "json"
		}
		if line[0] == '^' {
			e.From = "parent"
		}
		entries = append(entries, e)
	}
	return entries
}

func decodeLines[T any](lines string) (*decoded[T], error) {
	schema, err := compile(reflect.TypeFor[T]())
	if err != nil {
		return nil, err
	}
	return decode[T](schema, &update{entries: entriesOf(lines)}, false)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal[T any](t testing.TB, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func fails(t *testing.T, err error, kind Kind, text string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), text) {
		t.Fatalf("got %v, want the kind %q and the text %q", err, kind, text)
	}
	for ; err != nil; err = errors.Unwrap(err) {
		if shown := fmt.Sprintf("%v %#v", err, err); strings.Contains(shown, secret) {
			t.Errorf("the error quotes a value: %s", shown)
		}
	}
}

type server struct {
	Host     string
	MaxConns int
}

type explosive struct{}

func (*explosive) UnmarshalText(text []byte) error { panic(string(text)) }

type all struct {
	server
	Int       int64
	Byte      uint8
	Float     float32
	Bool      bool
	Text      string
	Bytes     []byte
	Wait      time.Duration
	At        time.Time
	URL       *url.URL
	Addr      netip.Addr
	Level     slog.Level
	Big       *big.Int
	Mode      fs.FileMode
	Raw       json.RawMessage
	Any       any
	Explosive explosive
	DB        server
	Replica   *server
	Hosts     []string
	Grid      [][]int
	Pair      [2]int
	Servers   []server
	Limits    map[string]int
	LimitsOn  bool
	Pages     map[int]string
	Routes    map[string][]string
	Shards    map[string]server
	Next      *all
	Tagged    int      `json:"other,omitempty"`
	Dotted    int      `confman:"db.deep.port" json:"unused"`
	Skipped   chan int `confman:"-"`
}

func TestValuesFillFields(t *testing.T) {
	for lines, want := range map[string]all{
		"unknown=1 INT_MAX=1 REPLICA_LAG=1 limits_note=x": {},
		"int:=null replica:=null hosts:=null":             {},

		"int=010 byte:=2.0 float=1e-1":    {Int: 10, Byte: 2, Float: 0.1},
		"int:=1e3 bool=Yes text:=1.10":    {Int: 1000, Bool: true, Text: "1.10"},
		"int:=9007199254740993":           {Int: 9007199254740993},
		"big:=18446744073709551616":       {Big: new(big.Int).Lsh(big.NewInt(1), 64)},
		"wait=1m30s level=warn mode=0644": {Wait: 90 * time.Second, Level: slog.LevelWarn, Mode: 0o644},
		"bytes=a,b addr=::1":              {Bytes: []byte("a,b"), Addr: netip.IPv6Loopback()},
		"at=2027-01-02T00:00:00Z":         {At: time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)},
		"url=pg://db":                     {URL: &url.URL{Scheme: "pg", Host: "db"}},
		"ANY_A=b":                         {Any: map[string]any{"A": "b"}},
		"raw.a:=[1]":                      {Raw: []byte(`{"a":[1]}`)},
		"any[0].a:=1 any[1]:=null":        {Any: []any{map[string]any{"a": json.Number("1")}, nil}},

		"MAX_CONNS=1 other=2 tagged=3":          {server: server{MaxConns: 1}, Tagged: 2},
		"DB_MAX_CONNS=1 db.host=a":              {DB: server{"a", 1}},
		"Replica__max-conns=1":                  {Replica: &server{MaxConns: 1}},
		"DB_DEEP_PORT=1 NEXT_NEXT_INT=2":        {Dotted: 1, Next: &all{Next: &all{Int: 2}}},
		`db={"maxConns":"1","deep":{"port":2}}`: {DB: server{MaxConns: 1}, Dotted: 2},

		"hosts=":                                {Hosts: []string{}},
		"hosts=[::1]:80,b, pair=1,2":            {Hosts: []string{"[::1]:80", "b"}, Pair: [2]int{1, 2}},
		`hosts=["a,b"]`:                         {Hosts: []string{"a,b"}},
		"grid[0][0]=1 grid[1]:=[2,3]":           {Grid: [][]int{{1}, {2, 3}}},
		"servers[0].host=a SERVERS_1_HOST=b":    {Servers: []server{{Host: "a"}, {Host: "b"}}},
		"limits.Max_A=1 limits[a.b]=2":          {Limits: map[string]int{"Max_A": 1, "a.b": 2}},
		"limits.a.org=1 ^limits.a.com=2":        {Limits: map[string]int{"a.org": 1, "a.com": 2}},
		"LIMITS_A=1 LIMITS_ON=1 limits.b:=null": {Limits: map[string]int{"A": 1}, LimitsOn: true},
		"pages[404]=a routes.b[0]=c":            {Pages: map[int]string{404: "a"}, Routes: map[string][]string{"b": {"c"}}},
		"SHARDS_EU_1_MAX_CONNS=1":               {Shards: map[string]server{"EU_1": {MaxConns: 1}}},

		"SHARDS_EU_HOST=a SHARDS_EU_NOTE=b":           {Shards: map[string]server{"EU": {Host: "a"}}},
		"SHARDS_EU_HOST=a SHARDS_EU_IDLE_MAX_CONNS=1": {Shards: map[string]server{"EU": {Host: "a"}}},
		"SHARDS_EU_HOST=a SHARDS_EU_WEST_HOST=b":      {Shards: map[string]server{"EU": {Host: "a"}, "EU_WEST": {Host: "b"}}},
		"log.org=a log.org.sql=b int=1 int.note=c":    {Int: 1},
		"limits.org=1 limits.org.sql=2":               {Limits: map[string]int{"org": 1, "org.sql": 2}},

		"int:=1 INT=1":                                  {Int: 1},
		"^max_conns=1 MAX_CONNS=2":                      {server: server{MaxConns: 2}},
		"^MAX_CONNS=1 max_conns=2":                      {server: server{MaxConns: 2}},
		`^db:={"host":"a","maxConns":1} DB_HOST=b`:      {DB: server{"b", 1}},
		"^REPLICA_HOST=a replica:=null":                 {},
		"^replica:=null REPLICA_HOST=a":                 {Replica: &server{Host: "a"}},
		"^hosts[0]=a ^hosts[1]=b HOSTS=c":               {Hosts: []string{"c"}},
		"^HOSTS=a,b hosts[0]=c":                         {Hosts: []string{"c"}},
		"^hosts=a,b hosts[1]=c":                         {Hosts: []string{"a", "c"}},
		`^servers:=[{},{"host":"a"}] servers[1].HOST=b`: {Servers: []server{{}, {Host: "b"}}},
	} {
		t.Run(lines, func(t *testing.T) {
			got, err := decodeLines[all](lines)
			if err != nil {
				t.Fatal(err)
			}
			equal(t, *got.value, want)
		})
	}
}

func TestErrorsNameTheKeyAndNoValue(t *testing.T) {
	for _, lines := range []string{
		"int=hunter2", "int=", "int=1.5", "int=0x10", "int:=true", "int=1e999999999", "int:=9223372036854775808",
		"byte=256", "byte=-1", "float=NaN", "float=1e39", "bool=hunter2", "mode=09",
		"wait:=30", "wait=30", "wait=hunter2", "at=hunter2", "url=:hunter2", "addr=hunter2", "level=hunter2",
		"explosive=hunter2", `text:=["hunter2"]`, "text.a=hunter2", "text[0]=hunter2", "db=hunter2",
		"DB_MAX_CONNS=hunter2", `hosts=["hunter2"`, "hosts.a=1", "hosts:=[null]", "pair=1",
		`limits:={"hunter2":"x"}`, `pages:={"hunter2":""}`, "pages.01=a pages.1=b",
		"INT=1 int=hunter2", "HOSTS=a hosts[0]=b", "any=1 any.b=2", "^grid:=[[1],[2]] grid[1]=hunter2",
	} {
		t.Run(lines, func(t *testing.T) {
			entries := entriesOf(lines)
			key := entries[len(entries)-1].Key
			_, err := decodeLines[all](lines)
			fails(t, err, ErrMisfit, key)
			equal(t, details(err).Key, key)
		})
	}
	_, err := decodeLines[all]("hosts[999999999]=a")
	fails(t, err, ErrMisfit, "hosts does not fit: item 0 is missing")
}

var errTooSmall = errors.New("too small")

type pool struct {
	Size     int           `confman:",required"`
	Idle     time.Duration `default:"30s" json:"-"`
	Zones    []string      `default:"a, b"`
	Password string
}

func (p *pool) Validate() error {
	if p.Size < 0 {
		panic(p.Password)
	}
	if p.Size == 0 {
		return fmt.Errorf("%w: %v", errTooSmall, p)
	}
	return nil
}

type shop struct {
	Pool   pool
	Spare  *pool
	Others map[string]pool
	Token  string
}

func TestDefaultsAreFreshAndYieldToZero(t *testing.T) {
	fixed := must(Fixed[shop](map[string]any{"pool.size": 1}))
	equal(t, *fixed.Get(), shop{Pool: pool{Size: 1, Idle: 30 * time.Second, Zones: []string{"a", "b"}}})
	fixed.Get().Pool.Zones[0] = "changed"
	equal(t, fixed.Set("pool.idle", time.Duration(0)), nil)
	equal(t, fixed.Get().Pool, pool{Size: 1, Zones: []string{"a", "b"}})
}

func TestRequiredAndValidateApplyAtAnyDepth(t *testing.T) {
	for lines, text := range map[string]string{
		"":                                    "pool.size is required",
		"pool.size:=null":                     "pool.size is required",
		"pool.size=1 SPARE_IDLE=1s":           "spare.size is required",
		"pool.size=1 others.a.size=0":         "others.a does not fit: too small",
		"pool.size=0 !token=hunter2":          "pool does not fit: too small",
		"pool.size=0 !pool.password=hunter2":  "Validate returned an error: its text is hidden",
		"pool.size=-1 !pool.password=hunter2": "decode_test.go",
	} {
		_, err := decodeLines[shop](lines)
		fails(t, err, ErrMisfit, text)
		equal(t, errors.Is(err, errTooSmall), strings.Contains(lines, "size=0"))
	}
	_, err := decodeLines[struct{ *pool }]("size=0")
	fails(t, err, ErrMisfit, "too small")
}

func TestDifferentValuesHaveDifferentDigests(t *testing.T) {
	seen := map[string]string{}
	for _, lines := range []string{
		"", "int=1", "byte=1", "any=1", "any:=1", "any:=[]", "any:={}", "any:=[null]", "any.a:=null",
		"replica:={}", "hosts=", "hosts=a,b", "hosts=ab", `limits:={"a":1}`, `limits:={"b":1}`,
	} {
		digest := must(decodeLines[all](lines)).digest
		if other, ok := seen[digest]; ok {
			t.Errorf("%q and %q have the same digest", lines, other)
		}
		seen[digest] = lines
	}
}

func TestMistakesOfATypeFailTheStart(t *testing.T) {
	type Loop struct{ *Loop }
	type Endless struct {
		Next *Endless `default:"{}"`
	}
	tagged := func(tag reflect.StructTag) reflect.Type {
		return reflect.StructOf([]reflect.StructField{{Name: "Size", Type: reflect.TypeFor[int](), Tag: tag}})
	}
	for typ, text := range map[reflect.Type]string{
		reflect.TypeFor[int]():                              "expected a struct",
		reflect.TypeFor[struct{ Out *[]io.Writer }]():       "field Out: unsupported type",
		reflect.TypeFor[struct{ Zone *time.Location }]():    "no exported field",
		reflect.TypeFor[struct{ UserName, Username int }](): "same key",
		reflect.TypeFor[Loop]():                             "cycle",
		reflect.TypeFor[Endless]():                          "too deeply",
		tagged(`default:"many"`):                            "invalid default",
		tagged(`default:10`):                                "malformed",
		tagged(`confman:"a",default:"1"`):                   "malformed",
		tagged(`confman:",requierd"`):                       "unknown option",
		tagged(`confman:"required"`):                        "needs the tag",
		tagged(`confman:"a..b"`):                            "invalid name",
		tagged(`confman:",required" default:"1"`):           "has a default",
	} {
		_, err := compile(typ)
		fails(t, err, ErrInvalid, text)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(`^any:=[1,[2]] any[1][1].a=3 ^db:={"host":1} DB_HOST=a SHARDS_A_HOST=b pages[1]=c ^grid[0][0]=1 grid[1]=2`)
	f.Fuzz(func(t *testing.T, lines string) {
		if _, err := decodeLines[all](lines); err != nil && !errors.Is(err, ErrMisfit) {
			t.Fatal(err)
		}
	})
}
