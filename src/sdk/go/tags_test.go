package confman

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

type database struct {
	Address string `env:"DATABASE_URL,required"`
}

type migrated struct {
	Secure bool `mapstructure:"require_tls"`
	Limits struct {
		Max int `koanf:"rate_limit"`
	}
	Store  database
	Inline struct{ Zone string } `mapstructure:",squash"`
}

var migratedValues = map[string]any{"require_tls": true, "limits.rate_limit": 5, "DATABASE_URL": "db", "zone": "a"}

func TestTagsOfOtherLibrariesWarnOnce(t *testing.T) {
	var log bytes.Buffer
	fixed := must(Fixed[migrated](migratedValues, Logger(slog.New(slog.NewTextHandler(&log, nil)))))
	equal(t, fixed.Set("other", 1), nil)
	equal(t, *fixed.Get(), migrated{})
	for _, key := range []string{"require_tls", "limits.rate_limit", "DATABASE_URL"} {
		equal(t, strings.Count(log.String(), key+" is not used"), 1)
	}
}

func TestAnOptionBindsTagsOfOtherLibraries(t *testing.T) {
	value := must(Fixed[migrated](migratedValues, Tags("mapstructure", "koanf"))).Get()
	equal(t, []any{value.Secure, value.Limits.Max, value.Inline.Zone}, []any{true, 5, "a"})
	equal(t, must(Fixed[migrated](migratedValues, Tags("env"))).Get().Store.Address, "db")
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

var parsedValues = map[string]any{"listen_port": 80, "title": "a", "VERBOSE": true, "zone": "b", "DB_HOST": "c"}

func TestTagsOfParsersWarnAlsoInAnEmbeddedStruct(t *testing.T) {
	var log bytes.Buffer
	must(Fixed[parsed](parsedValues, Logger(slog.New(slog.NewTextHandler(&log, nil)))))
	for _, key := range []string{"listen_port", "title", "VERBOSE"} {
		equal(t, strings.Count(log.String(), key+" is not used"), 1)
	}
}

func TestTagsCanInlineOrPrefixAStruct(t *testing.T) {
	equal(t, must(Fixed[parsed](parsedValues, Tags("yaml"))).Get().Inline.Zone, "b")
	equal(t, must(Fixed[parsed](parsedValues, Tags("env"))).Get().Store.Host, "c")
}
