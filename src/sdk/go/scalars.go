package confman

import (
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net/url"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// numberBytesMax and the short exponent bound the cost of exact arithmetic.
const numberBytesMax = 1024

var decimalPattern = regexp.MustCompile(`^[+-]?(\d+\.?\d*|\.\d+)([eE][+-]?\d{1,3})?$`)

// parser fills target from a text. It never passes on the error of a library
// or of UnmarshalText, because those quote the text.
type parser func(target reflect.Value, text string) error

// parserFor returns nil if the type is not made from a text.
func parserFor(t reflect.Type) parser {
	switch {
	case t == reflect.TypeFor[time.Duration]():
		return parseDuration
	case t == reflect.TypeFor[time.Time]():
		return parseTime
	case t == reflect.TypeFor[url.URL]():
		return parseURL
	case implements[encoding.TextUnmarshaler](t):
		return unmarshalText
	case implements[json.Unmarshaler](t):
		return nil
	}
	switch zero := reflect.Zero(t); {
	case zero.CanInt(), zero.CanUint():
		return parseInteger
	case zero.CanFloat():
		return parseFloat
	case t.Kind() == reflect.Bool:
		return parseBool
	case t.Kind() == reflect.String, isBytes(t):
		return copyText
	}
	return nil
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem() == reflect.TypeFor[byte]()
}

func implements[I any](t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[I]())
}

// textOf returns the text of a string, a number or a boolean.
func textOf(value any) (string, bool) {
	switch value.(type) {
	case string, json.Number, bool:
		return fmt.Sprint(value), true
	}
	return "", false
}

func copyText(target reflect.Value, text string) error {
	target.Set(reflect.ValueOf(text).Convert(target.Type()))
	return nil
}

func parseBool(target reflect.Value, text string) error {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true", "t", "yes", "on", "1":
		target.SetBool(true)
	case "false", "f", "no", "off", "0":
		target.SetBool(false)
	default:
		return errors.New("expected true or false")
	}
	return nil
}

func parseInteger(target reflect.Value, text string) error {
	text = strings.TrimSpace(text)
	if len(text) > numberBytesMax || !decimalPattern.MatchString(text) {
		return errors.New("expected an integer")
	}
	// Only in a file mode does a leading zero mean octal.
	if target.Type() == reflect.TypeFor[fs.FileMode]() && text[0] == '0' {
		text = "0o" + text
	}
	number, ok := new(big.Rat).SetString(text)
	if !ok || !number.IsInt() {
		return errors.New("expected an integer")
	}
	switch n := number.Num(); {
	case target.CanInt() && n.IsInt64() && !target.OverflowInt(n.Int64()):
		target.SetInt(n.Int64())
	case target.CanUint() && n.IsUint64() && !target.OverflowUint(n.Uint64()):
		target.SetUint(n.Uint64())
	default:
		return fmt.Errorf("out of the range of %v", target.Kind())
	}
	return nil
}

func parseFloat(target reflect.Value, text string) error {
	text = strings.TrimSpace(text)
	// A NaN would pass each range check of a validator.
	if !decimalPattern.MatchString(text) {
		return errors.New("expected a number")
	}
	number, err := strconv.ParseFloat(text, target.Type().Bits())
	if err != nil {
		return fmt.Errorf("out of the range of %v", target.Kind())
	}
	target.SetFloat(number)
	return nil
}

func parseDuration(target reflect.Value, text string) error {
	duration, err := time.ParseDuration(strings.TrimSpace(text))
	if err != nil {
		return errors.New("expected a duration with its unit: ns, us, ms, s, m or h")
	}
	target.SetInt(int64(duration))
	return nil
}

func parseTime(target reflect.Value, text string) error {
	for _, layout := range []string{time.RFC3339, time.DateOnly} {
		if parsed, err := time.Parse(layout, strings.TrimSpace(text)); err == nil {
			target.Set(reflect.ValueOf(parsed))
			return nil
		}
	}
	return errors.New("expected a date, or a time with its zone, in the format of RFC 3339")
}

func parseURL(target reflect.Value, text string) error {
	parsed, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return errors.New("expected a URL")
	}
	target.Set(reflect.ValueOf(*parsed))
	return nil
}

func unmarshalText(target reflect.Value, text string) error {
	unmarshaler := target.Addr().Interface().(encoding.TextUnmarshaler)
	return unmarshal(target.Type(), func() error { return unmarshaler.UnmarshalText([]byte(text)) })
}

// unmarshal calls a method of the application, and drops the text of its error.
func unmarshal(t reflect.Type, call func() error) error {
	switch err := protect(call).(type) {
	case nil:
		return nil
	case *panicError:
		return fmt.Errorf("panic in %s", err.location)
	default:
		return fmt.Errorf("expected a valid %v", t)
	}
}
