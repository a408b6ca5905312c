package confman

import (
	"errors"
	"fmt"
)

// Kind is the cause of an [Error]. Test for it with [errors.Is].
type Kind string

// The kinds are the same in all SDKs.
const (
	ErrInvalid     Kind = "invalid"     // An option, a variable, a file or the type is wrong.
	ErrUnavailable Kind = "unavailable" // No current node responds.
	ErrRefused     Kind = "refused"     // The API key is wrong, or may not read the namespace.
	ErrNotFound    Kind = "not-found"   // The namespace does not exist.
	ErrIncomplete  Kind = "incomplete"  // A secret is withheld, or a reference is broken.
	ErrMisfit      Kind = "misfit"      // The type or the application refuses the entries.
	ErrUnsupported Kind = "unsupported" // The cluster is too old, or the selection too large.
	ErrCache       Kind = "cache"       // The cache will not help in an outage.
	ErrCallback    Kind = "callback"    // A callback has panicked.
)

// Error returns the name of the kind.
func (k Kind) Error() string { return string(k) }

// Error says why there are no values, or why they are not up to date.
// It never contains a secret or the API key.
type Error struct {
	Kind Kind
	Key  string // The entry at fault, if that is known.

	message  string
	cause    error
	suspects []string // Without a Key: the entries that Validate has seen.
}

// Error returns the message.
func (e *Error) Error() string { return e.message }

// Is reports whether target is the kind of e.
func (e *Error) Is(target error) bool { return target == e.Kind }

// Unwrap returns the error of the context, of a file or of Validate, if any.
func (e *Error) Unwrap() error { return e.cause }

func errorf(kind Kind, format string, args ...any) *Error {
	err := fmt.Errorf(format, args...)
	return &Error{Kind: kind, message: err.Error(), cause: errors.Unwrap(err)}
}

func (e *Error) withKey(key string) *Error {
	e.Key = key
	return e
}

// details returns the *Error behind an error of this package.
func details(err error) *Error {
	if known, ok := errors.AsType[*Error](err); ok {
		return known
	}
	return errorf(ErrUnavailable, "%w", err)
}

// hiddenError replaces a panic or an error of Validate that may quote a secret.
// It holds that error in a closure, where no formatter can reach it.
type hiddenError struct {
	summary string
	is      func(target error) bool
}

func hide(err error) error {
	summary := "Validate returned an error"
	if panicked, ok := err.(*panicError); ok {
		summary = "panic in " + panicked.location
	}
	return &hiddenError{summary, func(target error) bool { return errors.Is(err, target) }}
}

func (e *hiddenError) Error() string {
	return e.summary + ": its text is hidden, because it may quote a secret"
}

func (e *hiddenError) Is(target error) bool { return e.is(target) }
