package confman

import (
	"encoding/json"
	"errors"
	"sync"
	"time"
)

// FixedView controls a view in a test. Give its View to the code under test.
type FixedView[T any] struct {
	*View[T]
	setMu sync.Mutex
}

// Fixed returns a view without a cluster. It starts no goroutine, and ignores
// the environment and all options but [Flat].
//
// The values are durations or anything that encodes as JSON, in nested maps or
// with keys like "pool.size". Defaults and validation apply as in production.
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
		text, err := json.Marshal(withUnits(value))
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

// withUnits spells out durations, which JSON would make bare numbers.
func withUnits(value any) any {
	switch value := value.(type) {
	case time.Duration:
		return value.String()
	case map[string]any:
		spelled := make(map[string]any, len(value))
		for name, member := range value {
			spelled[name] = withUnits(member)
		}
		return spelled
	default:
		return value
	}
}
