package confman

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"
)

// responseBytesMax allows for 8 MiB of entries and their overlay, fully escaped.
const responseBytesMax = 128 << 20

// link is one connection to a node. One goroutine uses it at a time.
type link struct {
	address     string
	credentials *credentials
	// A bare transport uses no proxy and follows no redirect, so only the node gets the key.
	transport *http.Transport

	status     int           // The status of the last response, or 0.
	retryAfter time.Duration // The pause that the last response has asked for.
}

type response struct {
	address string
	status  int
	header  http.Header
	body    []byte
}

func newLink(address string, credentials *credentials) *link {
	transport := &http.Transport{TLSClientConfig: credentials.tls.Load(), DisableCompression: true}
	return &link{address: address, credentials: credentials, transport: transport}
}

func (l *link) request(ctx context.Context, method, path string, body []byte) (*response, error) {
	request, err := http.NewRequestWithContext(ctx, method, l.address+path, bytes.NewReader(body))
	if err != nil {
		return nil, errorf(ErrInvalid, "invalid address: %w", err)
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Content-Type", "application/json")
	if key := l.credentials.key.Load(); key != nil {
		request.Header.Set("X-API-Key", *key)
	}

	l.status = 0
	received, err := l.transport.RoundTrip(request)
	if err != nil {
		return nil, l.failure(err)
	}
	defer received.Body.Close()
	content, err := io.ReadAll(http.MaxBytesReader(nil, received.Body, responseBytesMax))
	if err != nil {
		return nil, l.failure(err)
	}
	l.status = received.StatusCode
	l.retryAfter = time.Duration(headerNumber(received.Header, "Retry-After")) * time.Second
	return &response{l.address, received.StatusCode, received.Header, content}, nil
}

// failure passes on only errors of the network and of TLS. Others can quote the response.
func (l *link) failure(err error) error {
	var (
		network   *net.OpError
		untrusted *tls.CertificateVerificationError
		notTLS    tls.RecordHeaderError
	)
	if errors.As(err, &network) || errors.As(err, &untrusted) || errors.As(err, &notTLS) {
		return errorf(ErrUnavailable, "%s: %w", l.address, err)
	}
	return errorf(ErrUnavailable, "%s: no complete HTTP response", l.address)
}

// close also ends the dial of a cancelled request.
func (l *link) close() {
	l.transport.CloseIdleConnections()
}

// headerNumber returns 0 if the header is absent or invalid.
func headerNumber(header http.Header, name string) int {
	number, _ := strconv.ParseUint(header.Get(name), 10, 16)
	return int(number)
}
