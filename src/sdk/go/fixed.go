package confman

import (
	"encoding"
	"encoding/json"
	"errors"
	"net/url"
	"reflect"
	"sync"
	"time"
)

// FixedView controls a view in a test. Give its View to the code under test.
type FixedView[T any] struct {
	*View[T]
	setMu sync.Mutex
}

// Fixed returns a view without a cluster. It starts no goroutine, and ignores
// the environment and all options but [Flat], [Tags] and [RestartKeys].
//
// The values are durations, URLs or anything that encodes as JSON, in nested maps
// or with keys like "pool.size". Defaults and validation apply as in production.
func Fixed[T any](values map[string]any, options ...Option) (*FixedView[T], error) {
	view, err := newView[T](newOptions("", options))
	if err != nil {
		return nil, err
	}
	fixed := &FixedView[T]{View: view}
	if err := fixed.Replace(values); err != nil {
		return nil, err
	}
	return fixed, nil
}

// Set replaces one key and all below it, and runs the callbacks before it returns.
// It fails if a callback panics, or if the values do not fit: then the last good value stays.
func (f *FixedView[T]) Set(key string, value any) error {
	flat := f.options.flat
	names := entry{Key: key}.names(flat)
	return f.change(map[string]any{key: value}, func(e entry) bool { return !overlap(e.names(flat), names) })
}

// Replace is like [FixedView.Set], for all values.
func (f *FixedView[T]) Replace(values map[string]any) error {
	return f.change(values, func(entry) bool { return false })
}

// Outcomes returns what [View.Record] and [View.Middleware] have counted.
func (f *FixedView[T]) Outcomes() Outcomes { return f.outcomes() }

func (f *FixedView[T]) change(values map[string]any, keep func(entry) bool) error {
	document := map[string]json.RawMessage{}
	for key, value := range values {
		text, err := json.Marshal(asStored(value))
		if err != nil {
			return errorf(ErrInvalid, "%s cannot be encoded as JSON", key).withKey(key)
		}
		document[key] = text
	}
	if err := f.store(documentEntries(document, f.options.flat), keep); err != nil {
		return err
	}
	var panics []error
	f.runCallbacks(func(err error) { panics = append(panics, err) })
	return errors.Join(panics...)
}

func (f *FixedView[T]) store(entries []entry, keep func(entry) bool) error {
	f.setMu.Lock()
	defer f.setMu.Unlock()
	if applied := f.standing().applied; applied != nil {
		entries = append(entries, filter(applied.entries, keep)...)
	}
	return f.adopt(&update{source: SourceFixed, entries: entries})
}

// asStored spells a value as people store it. JSON would drop the unit of a
// duration, take a URL apart, and turn bytes into base64.
func asStored(value any) any {
	v := reflect.Indirect(reflect.ValueOf(value))
	if !v.IsValid() {
		return nil
	}
	switch plain := v.Interface().(type) {
	case time.Duration:
		return plain.String()
	case url.URL:
		return plain.String()
	case json.Marshaler, encoding.TextMarshaler:
		return value
	}
	switch {
	case isBytes(v.Type()):
		return string(v.Bytes())
	case v.Kind() == reflect.Slice && !v.IsNil():
		items := make([]any, v.Len())
		for i := range items {
			items[i] = asStored(v.Index(i).Interface())
		}
		return items
	case v.Kind() == reflect.Map && !v.IsNil() && v.Type().Key().Kind() == reflect.String:
		members := map[string]any{}
		for _, name := range v.MapKeys() {
			members[name.String()] = asStored(v.MapIndex(name).Interface())
		}
		return members
	}
	return value
}
