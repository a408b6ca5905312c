package confman

import (
	"errors"
	"strings"
	"testing"
)

type database struct {
	Address string `env:"DATABASE_URL,notEmpty"`
}

type migrated struct {
	Secure bool `mapstructure:"require_tls"`
	Limits struct {
		Max int `koanf:"rate_limit"`
	}
	Store  database
	Inline struct{ Zone string } `mapstructure:",squash"`
}

// failsWith checks that a value for the key stops the start, and that the error names the option.
func failsWith[T any](t *testing.T, key, tag string) {
	t.Helper()
	_, err := Fixed[T](map[string]any{key: "1"})
	if !errors.Is(err, ErrMisfit) || !strings.Contains(err.Error(), `confman.Tags("`+tag+`")`) {
		t.Errorf("%s: %v", key, err)
	}
}

func TestAKeyThatOnlyAnotherLibraryWouldBindStopsTheStart(t *testing.T) {
	failsWith[migrated](t, "require_tls", "mapstructure")
	failsWith[migrated](t, "limits.rate_limit", "koanf")
	failsWith[migrated](t, "DATABASE_URL", "env")
	failsWith[migrated](t, "zone", "mapstructure")
	failsWith[parsed](t, "listen_port", "yaml")
	failsWith[parsed](t, "title", "toml")
	failsWith[parsed](t, "VERBOSE", "envconfig")
	failsWith[parsed](t, "DB_HOST", "env")
}

func TestOurTagEndsTheDoubt(t *testing.T) {
	type settings struct {
		Name string `confman:"name" toml:"title"`
	}
	equal(t, must(Fixed[settings](map[string]any{"name": "a", "title": "b"})).Get().Name, "a")
}

func TestAnOptionBindsTagsOfOtherLibraries(t *testing.T) {
	values := map[string]any{"require_tls": true, "limits.rate_limit": 5, "zone": "a"}
	value := must(Fixed[migrated](values, Tags("mapstructure", "koanf"))).Get()
	equal(t, []any{value.Secure, value.Limits.Max, value.Inline.Zone}, []any{true, 5, "a"})
	equal(t, must(Fixed[migrated](map[string]any{"DATABASE_URL": "db"}, Tags("env"))).Get().Store.Address, "db")
}

func TestDefaultsAndRequiredOfVariablesCount(t *testing.T) {
	type settings struct {
		Port int    `env:"PORT" envDefault:"8080"`
		Host string `env:"HOST,required"`
	}
	equal(t, *must(Fixed[settings](map[string]any{"HOST": "a"})).Get(), settings{8080, "a"})
	_, err := Fixed[settings](map[string]any{"PORT": 1})
	equal(t, errors.Is(err, ErrMisfit), true)
}

type listener struct {
	Port int `yaml:"listen_port"`
}

type parsed struct {
	listener
	Name   string                `toml:"title"`
	Debug  bool                  `envconfig:"VERBOSE"`
	Inline struct{ Zone string } `yaml:",inline"`
	Store  struct{ Host string } `envPrefix:"DB_"`
}

func TestTagsCanInlineOrPrefixAStruct(t *testing.T) {
	equal(t, must(Fixed[parsed](map[string]any{"zone": "b"}, Tags("yaml"))).Get().Inline.Zone, "b")
	equal(t, must(Fixed[parsed](map[string]any{"DB_HOST": "c"}, Tags("env"))).Get().Store.Host, "c")
}
