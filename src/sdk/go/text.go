package confman

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf16"
)

// readText reads a file in UTF-8 or UTF-16, and returns UTF-8 without a byte order mark.
func readText(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, errorf(ErrInvalid, "cannot %w", err)
	}
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(data, []byte{0xff, 0xfe}):
		order = binary.LittleEndian
	case bytes.HasPrefix(data, []byte{0xfe, 0xff}):
		order = binary.BigEndian
	default:
		return bytes.TrimPrefix(data, []byte("\ufeff")), nil
	}
	var units []uint16
	for rest := data[2:]; len(rest) >= 2; rest = rest[2:] {
		units = append(units, order.Uint16(rest))
	}
	return []byte(string(utf16.Decode(units))), nil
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
	for _, item := range strings.Split(text, ",") {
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
