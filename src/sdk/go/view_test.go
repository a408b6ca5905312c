package confman

// The suite in tests/sdk checks the contract against real nodes.
// These tests cover what only a Go program can see.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Only a failing test waits this long.
const patience = time.Minute

func TestMain(m *testing.M) {
	for _, setting := range os.Environ() {
		if name, _, _ := strings.Cut(setting, "="); strings.HasPrefix(name, "CONFMAN_") {
			os.Unsetenv(name)
		}
	}
	slog.SetDefault(slog.New(slog.NewTextHandler(io.Discard, nil)))
	m.Run()
}

// fakeNode serves pool.size. A waiting poll gets the next of its sizes.
type fakeNode struct {
	*httptest.Server
	sizes    chan int
	size     atomic.Int64
	goodbyes atomic.Int64
}

func newFakeNode(t testing.TB) *fakeNode {
	node := &fakeNode{sizes: make(chan int, 1)}
	node.size.Store(1)
	node.Server = httptest.NewServer(node)
	t.Cleanup(node.Close)
	return node
}

func (n *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var got report
	if err := json.NewDecoder(r.Body).Decode(&got); err != nil && r.Method == http.MethodPost {
		return
	}
	if got.Leaving {
		n.goodbyes.Add(1)
	}
	if got.Leaving || got.Crashed {
		w.WriteHeader(http.StatusNoContent)
		return
	}
	if got.Seen != "" {
		select {
		case size := <-n.sizes:
			n.size.Store(int64(size))
		case <-r.Context().Done():
			return
		}
	}
	w.Header().Set("X-Confman-Report-Level", "6")
	fmt.Fprintf(w, `{"revision":"1:%[1]d","tag":"%[1]d","items":[{"key":"pool.size","value":"%[1]d"}]}`, n.size.Load())
}

func at(addresses ...string) []Option {
	return []Option{Address(addresses...), Key(secret), Timeout(patience)}
}

func (n *fakeNode) open(t testing.TB) *View[shop] {
	view := must(Live[shop](context.Background(), "shop", at(n.URL)...))
	t.Cleanup(view.Close)
	return view
}

func eventually[T comparable](t *testing.T, look func() T, want T) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for got := look(); got != want; got = look() {
		if time.Now().After(deadline) {
			t.Fatalf("waited for %v, and last saw %v", want, got)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// leaks returns the stacks if a view or a connection has a goroutine.
func leaks() string {
	var stacks strings.Builder
	pprof.Lookup("goroutine").WriteTo(&stacks, 2)
	for _, owner := range []string{"confman.(*View", "confman.search", "http.(*Transport)", "http.(*conn)"} {
		if strings.Contains(stacks.String(), owner) {
			return stacks.String()
		}
	}
	return ""
}

func TestAViewOutlivesItsContextAndEndsWithClose(t *testing.T) {
	node := newFakeNode(t)
	ctx, cancel := context.WithCancel(context.Background())
	view := must(Live[shop](ctx, "shop", at(node.URL)...))
	cancel()
	node.sizes <- 2
	eventually(t, func() int { return view.Get().Pool.Size }, 2)
	equal(t, view.Status(), Status{Current: true, Source: SourceCluster, Revision: "1:2"})

	for range 4 {
		go view.Close()
	}
	view.Close()
	eventually(t, leaks, "")
	eventually(t, node.goodbyes.Load, 1)
	equal(t, view.Get().Pool.Size, 2)
	equal(t, view.Status().Current, false)
}

func TestCloseFromACallback(t *testing.T) {
	node := newFakeNode(t)
	view := node.open(t)
	view.OnChange(func(*shop) { view.Close() })
	view.OnChange(func(*shop) { t.Error("a callback ran after Close") })
	node.sizes <- 2
	eventually(t, node.goodbyes.Load, 1)
	eventually(t, leaks, "")
}

func TestABlockedCallbackHoldsNeitherUpdatesNorClose(t *testing.T) {
	node := newFakeNode(t)
	view := node.open(t)
	blocked := make(chan struct{})
	defer close(blocked)
	view.OnChange(func(*shop) {
		node.sizes <- 3
		<-blocked
	})
	node.sizes <- 2
	eventually(t, func() int { return view.Get().Pool.Size }, 3)
	view.Close()
	eventually(t, node.goodbyes.Load, 1)
}

func TestLoadAndAFailedStartLeaveNothing(t *testing.T) {
	node := newFakeNode(t)
	equal(t, must(Load[shop](context.Background(), "shop", at(node.URL)...)).Pool.Size, 1)
	node.size.Store(0)
	_, err := Live[shop](context.Background(), "shop", at(node.URL)...)
	fails(t, err, ErrMisfit, "too small")
	eventually(t, leaks, "")
	equal(t, node.goodbyes.Load(), 0)
}

func TestTheContextEndsAHangingStart(t *testing.T) {
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	address := silent.Addr().String()
	ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
	defer cancel()
	_, err := Live[shop](ctx, "shop", at("http://"+address, "https://"+address)...)
	fails(t, err, ErrUnavailable, address)
	equal(t, errors.Is(err, context.DeadlineExceeded), true)
	eventually(t, leaks, "")
}

func TestTheCacheServesAfterADeadlineButNotACancellation(t *testing.T) {
	options := append(at(newFakeNode(t).URL), Cache(filepath.Join(t.TempDir(), "cache")))
	must(Load[shop](context.Background(), "shop", options...))

	ctx, cancel := context.WithTimeout(context.Background(), 0)
	defer cancel()
	equal(t, must(Load[shop](ctx, "shop", options...)).Pool.Size, 1)

	ctx, cancel = context.WithCancel(context.Background())
	cancel()
	_, err := Load[shop](ctx, "shop", options...)
	equal(t, errors.Is(err, context.Canceled), true)
}

func TestARedirectIsNotFollowed(t *testing.T) {
	gateway := httptest.NewServer(http.RedirectHandler(newFakeNode(t).URL, http.StatusTemporaryRedirect))
	defer gateway.Close()
	l := newLink(gateway.URL, &credentials{})
	defer l.close()
	fails(t, must(l.request(context.Background(), http.MethodGet, "/", nil)).failure(), ErrUnavailable, "status 307")
}

func TestWrongSettingsFailTheStart(t *testing.T) {
	node := newFakeNode(t)
	for name, value := range map[string]string{
		"ADDRESS":         strings.Replace(node.URL, "//", "//user:"+secret+"@", 1),
		"KEY":             secret + "\nmore",
		"PROFILE":         "prod",
		"TIMEOUT":         "3",
		"INSTANCE_LABELS": "zone",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("CONFMAN_ADDRESS", node.URL)
			t.Setenv("CONFMAN_KEY", secret)
			t.Setenv("CONFMAN_"+name, value)
			_, err := Live[shop](context.Background(), "shop")
			fails(t, err, ErrInvalid, "")
			equal(t, strings.Contains(strings.ToUpper(err.Error()), name), true)
		})
	}
}

// stepped returns a view whose follower only moves with step.
func stepped(t testing.TB, addresses ...string) *View[shop] {
	o := newOptions("shop", at(addresses...))
	view := must(newView[shop](o))
	view.follower = must(startFollower(context.Background(), view, o))
	view.spawn(view.dispatch)
	t.Cleanup(view.follower.detach)
	t.Cleanup(view.Close)
	return view
}

func TestAProcessReturnsToItsHomeNode(t *testing.T) {
	f := stepped(t, newFakeNode(t).URL, newFakeNode(t).URL).follower
	home, other := f.reader.addresses[0], f.reader.addresses[1]
	f.detach()
	f.attach(newLink(other, f.reader.credentials))
	eventually(t, func() string {
		f.returnAt = time.Time{}
		equal(t, f.step(context.Background()), nil)
		return f.link.address
	}, home)
}

func TestRejectNeedsTheCurrentValueAndMasksSecrets(t *testing.T) {
	view := must(newView[shop](newOptions("shop", nil)))
	published := &update{tag: "a", entries: entriesOf(`pool.size=1 !login:={"password":"hunter2\""}`)}
	view.receive(published)
	old := view.Get()
	view.receive(&update{tag: "b", rollout: "1:2", published: published, entries: entriesOf("pool.size=2")})
	view.Reject(old, "too late")
	equal(t, view.Status().Rollout, "1:2")
	view.Reject(view.Get(), "cannot use "+strconv.Quote(`hunter2"`))
	equal(t, view.Get() == old, true)
	fails(t, view.Status().Err, ErrMisfit, `cannot use "(secret)"`)
}

func TestARejectionFindsItsKeyAmongSeveralChanges(t *testing.T) {
	view := must(Fixed[shop](map[string]any{"POOL_SIZE": 1, "TOKEN": "a"}))
	equal(t, details(view.Replace(nil)).Key, "POOL_SIZE")
	equal(t, details(view.Replace(map[string]any{"POOL_SIZE": 0, "TOKEN": "b"})).Key, "POOL_SIZE")
}

func TestAFixedViewRunsCallbacksOnlyForChanges(t *testing.T) {
	view := must(Fixed[shop](map[string]any{"pool": map[string]any{"size": 1}}))
	var sizes []int
	stop := view.OnChange(func(*shop) { panic("planned") })
	view.OnChange(func(value *shop) { sizes = append(sizes, value.Pool.Size) })
	fails(t, view.Set("pool.size", 2), ErrCallback, "planned")
	stop()
	fails(t, view.Set("pool.size", 0), ErrMisfit, "pool.size")
	equal(t, view.Set("unused", 1), nil)
	equal(t, view.Set("pool", map[string]int{"size": 3}), nil)
	view.Close()
	fails(t, view.Set("pool.size", 4), ErrInvalid, "closed")
	equal(t, sizes, []int{2, 3})
}

func TestAFixedViewTakesTheValuesOfItsFields(t *testing.T) {
	type settings struct {
		Key   []byte
		IP    net.IP
		URL   *url.URL
		Waits map[string][]time.Duration
	}
	want := settings{
		Key:   []byte("text"),
		IP:    net.IPv6loopback,
		URL:   &url.URL{Scheme: "pg", Host: "db"},
		Waits: map[string][]time.Duration{"retry": {time.Second}},
	}
	view, err := Fixed[settings](map[string]any{"key": want.Key, "ip": want.IP, "url": want.URL, "waits": want.Waits})
	if err != nil {
		t.Fatal(err)
	}
	equal(t, *view.Get(), want)
	equal(t, view.Set("url", (*url.URL)(nil)), nil)
	equal(t, view.Get().URL, nil)
}

func TestAViewIsSafeForConcurrentUse(t *testing.T) {
	view := must(Fixed[shop](map[string]any{"pool.size": 1}))
	var users sync.WaitGroup
	for size := range 50 {
		users.Go(func() {
			stop := view.OnChange(func(value *shop) { view.Reject(value, "no") })
			defer stop()
			equal(t, view.Set("pool.size", size+1), nil)
			view.Record(view.Status().Source == SourceFixed)
		})
	}
	users.Wait()
	equal(t, view.Outcomes(), Outcomes{OK: 50})
}

func TestGetAndRecordDoNotAllocate(t *testing.T) {
	view := must(Fixed[shop](map[string]any{"pool.size": 1}))
	equal(t, testing.AllocsPerRun(1000, func() { view.Record(view.Get().Pool.Size == 1) }), 0)
}

func BenchmarkGet(b *testing.B) {
	view := newFakeNode(b).open(b)
	b.ReportAllocs()
	b.ResetTimer()
	sum := 0
	for range b.N {
		sum += view.Get().Pool.Size
	}
	equal(b, sum, b.N)
}

func BenchmarkRecord(b *testing.B) {
	view := newFakeNode(b).open(b)
	b.ReportAllocs()
	b.ResetTimer()
	for range b.N {
		view.Record(true)
	}
}

// The updates come over HTTP, without the pause between polls.
func BenchmarkTenThousandUpdates(b *testing.B) {
	// The caches of the runtime need some. A leak of one value for each update needs a megabyte.
	const growthBytesMax = 256 << 10
	node := newFakeNode(b)
	view := stepped(b, node.URL)
	view.OnChange(func(*shop) { view.Record(true) })
	heapAfter := func(updates int) float64 {
		for range updates {
			size := view.Get().Pool.Size + 1
			node.sizes <- size
			equal(b, view.follower.step(context.Background()), nil)
			equal(b, view.Get().Pool.Size, size)
		}
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // The second one empties the pools.
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	before := heapAfter(500)
	b.ResetTimer()
	growth := heapAfter(10_000*b.N) - before
	b.ReportMetric(growth, "heap-growth-B")
	if growth > growthBytesMax {
		b.Errorf("the heap has grown by %.0f bytes", growth)
	}
}
