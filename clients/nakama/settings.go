package nakama

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"stadion.dev/allocator"
)

const (
	minSecretLength = 32
	// maxLabels leaves room for listedLabel, among the 32 labels by which Stadion filters a list.
	maxLabels    = 31
	checkTimeout = 5 * time.Second
)

var (
	labelValue    = regexp.MustCompile(`^[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$`)
	namespaceName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
)

const labelRule = `at most 63 letters, digits, "-", "_" and ".", with a letter or digit at each end`

type settings struct {
	client allocator.Options
	fleet  string
	// labels are the metadata keys that a query can use.
	labels                  []string
	wait, load, claim, hold time.Duration
	isMultiCluster          bool
	hasSeats                bool
	ticketSecret            string
	// allowsRejoin lets the users of Create join their private match.
	allowsRejoin bool
}

// environment collects every problem, so that one start shows them all.
type environment struct {
	values   map[string]string
	known    []string
	problems []error
}

func (e *environment) require(ok bool, format string, args ...any) {
	if !ok {
		e.problems = append(e.problems, fmt.Errorf(format, args...))
	}
}

func (e *environment) text(name string) string {
	e.known = append(e.known, name)
	return e.values[name]
}

func (e *environment) flag(name string) bool {
	text := e.text(name)
	e.require(text == "" || text == "true" || text == "false", "%s must be true or false, got %q", name, text)
	return text == "true"
}

func (e *environment) seconds(name string, fallback, least, most int) time.Duration {
	text := cmp.Or(e.text(name), strconv.Itoa(fallback))
	n, err := strconv.Atoi(text)
	e.require(err == nil && n >= least && n <= most, "%s must be a whole number from %d to %d, got %q", name, least, most, text)
	return time.Duration(n) * time.Second
}

// readSettings never quotes a credential or the URL.
func readSettings(values map[string]string) (settings, error) {
	e := &environment{values: values}
	s := settings{
		client: allocator.Options{
			URLs:      []string{e.text("STADION_URL")},
			Namespace: cmp.Or(e.text("STADION_NAMESPACE"), "default"),
			Token:     e.text("STADION_TOKEN"),
			TokenFile: e.text("STADION_TOKEN_FILE"),
			CAFile:    e.text("STADION_CA_FILE"),
			CertFile:  e.text("STADION_CERT_FILE"),
			KeyFile:   e.text("STADION_KEY_FILE"),
		},
		fleet:          e.text("STADION_FLEET"),
		labels:         strings.FieldsFunc(e.text("STADION_LABELS"), func(r rune) bool { return r == ',' || r == ' ' }),
		wait:           e.seconds("STADION_WAIT_SECONDS", 30, 0, 600),
		load:           e.seconds("STADION_LOAD_SECONDS", 0, 0, 600),
		claim:          e.seconds("STADION_CLAIM_SECONDS", 0, 0, 86400),
		hold:           e.seconds("STADION_HOLD_SECONDS", 60, 1, 86400),
		isMultiCluster: e.flag("STADION_MULTI_CLUSTER"),
		hasSeats:       e.flag("STADION_SEATS"),
		ticketSecret:   e.text("STADION_TICKET_SECRET"),
		allowsRejoin:   e.flag("STADION_REJOIN"),
	}
	e.require(s.client.URLs[0] != "", "STADION_URL is required in Nakama's runtime.env")
	e.require(!strings.Contains(s.client.URLs[0], ","), "STADION_URL must be one URL")
	e.require(s.fleet != "", "STADION_FLEET is required in Nakama's runtime.env")
	e.require(s.fleet == "" || labelValue.MatchString(s.fleet), "STADION_FLEET must be a fleet's name, got %q", s.fleet)
	e.require(namespaceName.MatchString(s.client.Namespace), "STADION_NAMESPACE must be a namespace's name, got %q", s.client.Namespace)
	e.require(s.claim == 0 || s.load < s.claim, "STADION_LOAD_SECONDS must be less than STADION_CLAIM_SECONDS, got %v and %v", s.load, s.claim)
	e.require(len(s.labels) <= maxLabels, "STADION_LABELS must have at most %d keys, got %d", maxLabels, len(s.labels))
	for _, key := range s.labels {
		e.require(labelValue.MatchString(key), "STADION_LABELS: each key must have %s, got %q", labelRule, key)
		e.require(key != privateKey && key != parametersKey, "STADION_LABELS must not have the reserved key %q", key)
	}
	if s.hasSeats {
		length := len(s.ticketSecret)
		e.require(length >= minSecretLength, "STADION_SEATS needs a STADION_TICKET_SECRET of at least %d characters, got %d", minSecretLength, length)
		e.require(length == 0 || s.ticketSecret != s.client.Token, "STADION_TICKET_SECRET must differ from STADION_TOKEN")
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		isKnown := !strings.HasPrefix(name, "STADION_") || slices.Contains(e.known, name)
		e.require(isKnown, "%s is not a setting. The settings are %s", name, strings.Join(e.known, ", "))
	}
	return s, errors.Join(e.problems...)
}

// withSettingNames turns an error about the client's options into one about the settings.
func withSettingNames(err error) error {
	return errors.New(strings.NewReplacer(
		"invalid request: ", "",
		"each URL", "STADION_URL", "the URL", "STADION_URL", "https URL", "https STADION_URL",
		"TokenFile", "STADION_TOKEN_FILE", "Token", "STADION_TOKEN", "the token", "STADION_TOKEN or STADION_TOKEN_FILE",
		"CAFile", "STADION_CA_FILE", "the CA", "STADION_CA_FILE",
		"CertFile", "STADION_CERT_FILE", "KeyFile", "STADION_KEY_FILE", "tls: ", "STADION_CERT_FILE or STADION_KEY_FILE: ",
	).Replace(err.Error()))
}

// checkSettings tries each kind of call, without changing anything. Its error names the setting to correct.
func (m *FleetManager) checkSettings(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	const credentials = "STADION_TOKEN, STADION_TOKEN_FILE or STADION_CERT_FILE"
	_, err := m.client.Allocate(ctx, allocator.Request{Fleet: m.settings.fleet, MultiCluster: m.settings.isMultiCluster, DryRun: true})
	switch reason := reasonOf(err); {
	case reason == "UNKNOWN_FLEET":
		return fmt.Errorf("check STADION_FLEET: %w", err)
	case reason == "UNKNOWN_NAMESPACE":
		return fmt.Errorf("check STADION_NAMESPACE: %w", err)
	case reason == "BAD_POLICY":
		return fmt.Errorf("check STADION_MULTI_CLUSTER: %w", err)
	case reason == "INVALID_REQUEST" && m.settings.isMultiCluster:
		// A policy leads to another cluster, which takes no dry run. The fleet may exist only there.
	case errors.Is(err, allocator.ErrNotAuthorized):
		return fmt.Errorf("check %s, and STADION_CA_FILE, STADION_NAMESPACE and STADION_URL: %w", credentials, err)
	case err != nil && !errors.Is(err, allocator.ErrNoServer):
		return fmt.Errorf("check STADION_URL: %w", err)
	}
	unused := m.nameOf(newMatchID())
	// While another cluster is down, each of these takes all the time that it gets.
	var readErr error
	var reading sync.WaitGroup
	reading.Go(func() { _, readErr = m.client.GetMatch(ctx, unused) })
	_, endErr := m.client.EndMatch(ctx, unused)
	reading.Wait()
	for _, err := range []error{readErr, endErr} {
		if errors.Is(err, allocator.ErrNotAuthorized) {
			return fmt.Errorf(`%s needs the permissions "read" and "end": %w`, credentials, err)
		}
	}
	return nil
}

func reasonOf(err error) string {
	if failure, ok := errors.AsType[*allocator.Error](err); ok {
		return failure.Reason
	}
	return ""
}
