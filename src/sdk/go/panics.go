package confman

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// These functions are on a stack while they run its deferred calls. Looking for
// them leaves a panic unchanged, and works at any depth, unlike recover.
const (
	panicFunction  = "runtime.gopanic"
	goexitFunction = "runtime.Goexit"
)

const (
	// panicWait is how long Close waits for the outcome of another goroutine's panic.
	panicWait = time.Second
	// stackDepthMax bounds the search in the current stack.
	stackDepthMax = 1024
)

// panicError is a recovered panic of the application.
type panicError struct {
	value    any
	location string
}

func (e *panicError) Error() string {
	return fmt.Sprintf("panic in %s: %v", e.location, e.value)
}

// protect calls code of the application, and turns its panic into an error.
func protect(call func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = &panicError{value, panicLocation()}
		}
	}()
	return call()
}

// panicLocation names the first frame below the current panic, outside the runtime.
func panicLocation() string {
	frames := runtime.CallersFrames(currentStack())
	belowPanic := false
	for {
		frame, more := frames.Next()
		if !more || belowPanic && !strings.HasPrefix(frame.Function, "runtime.") {
			return fmt.Sprintf("%s (%s:%d)", frame.Function, frame.File, frame.Line)
		}
		belowPanic = belowPanic || frame.Function == panicFunction
	}
}

// ending is what the last report says. A greater one can correct a lesser one.
type ending int

const (
	endingUnknown ending = iota
	endingClean
	endingCrash
)

// currentEnding tells how the program ends, if its result is err.
func currentEnding(err error) ending {
	stack := currentStack()
	if err != nil || hasFunction(stack, panicFunction) {
		return endingCrash
	}
	if hasFunction(stack, goexitFunction) {
		return endingUnknown
	}
	// The deferred wg.Done or cancel of a panicking goroutine lets main go on.
	// That panic will end the process, unless it is recovered.
	deadline := time.Now().Add(panicWait)
	for anyGoroutinePanics() {
		if time.Now().After(deadline) {
			return endingUnknown
		}
		time.Sleep(panicWait / 20)
	}
	return endingClean
}

func anyGoroutinePanics() bool {
	var records []runtime.StackRecord
	count, complete := runtime.GoroutineProfile(nil)
	for !complete {
		// More goroutines may start meanwhile.
		records = make([]runtime.StackRecord, count+count/4+10)
		count, complete = runtime.GoroutineProfile(records)
	}
	return slices.ContainsFunc(records[:count], func(record runtime.StackRecord) bool {
		return hasFunction(record.Stack(), panicFunction)
	})
}

func currentStack() []uintptr {
	stack := make([]uintptr, stackDepthMax)
	return stack[:runtime.Callers(2, stack)]
}

func hasFunction(stack []uintptr, name string) bool {
	frames := runtime.CallersFrames(stack)
	for {
		frame, more := frames.Next()
		if frame.Function == name {
			return true
		}
		if !more {
			return false
		}
	}
}
