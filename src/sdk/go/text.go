package confman

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"
)

var byteOrderMark = []byte("\ufeff")

// readText reads a file in UTF-8, and drops its byte order mark.
func readText(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, errorf(ErrInvalid, "cannot %w", err)
	}
	if !utf8.Valid(data) {
		return nil, errorf(ErrInvalid, "cannot read %s: the file must be UTF-8", path)
	}
	return bytes.TrimPrefix(data, byteOrderMark), nil
}

// absolute keeps a path valid if the application changes its working directory.
func absolute(path string) string {
	if full, err := filepath.Abs(path); err == nil && path != "" {
		return full
	}
	return path
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// splitList splits at commas, and drops surrounding space and empty items.
func splitList(text string) []string {
	var items []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// parseJSON keeps the digits of numbers. It drops the parser's error, which quotes the text.
func parseJSON(text string) (value any, ok bool) {
	parser := json.NewDecoder(strings.NewReader(text))
	parser.UseNumber()
	if parser.Decode(&value) != nil || strings.TrimSpace(text[parser.InputOffset():]) != "" {
		return nil, false
	}
	return value, true
}
