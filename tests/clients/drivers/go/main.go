// Runs the commands of ../../driver.ts.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"time"

	"stadion.dev/allocator"
)

type command struct {
	ID, Of, Stored int
	Match          allocator.MatchName
	Op, File       string
	Traceparent    string
	ConsumeMs      time.Duration
	Options        struct {
		allocator.Options
		URL       []string
		TimeoutMs time.Duration
	}
	Request struct {
		allocator.Request
		TimeoutMs, WaitSeconds, ClaimTimeoutSeconds, MaxLatencyMs, LoadSeconds time.Duration

		Replaces            any
		IncludeValues       bool
		PageSize, FreeSeats int
		List, PageToken     string

		Seats *struct {
			allocator.Seats
			HoldSeconds time.Duration
		}
		Latencies []struct {
			Player, Region string
			Ms             any
		}
	}
}

var kinds = map[string]error{
	"NoServer": allocator.ErrNoServer, "Overloaded": allocator.ErrOverloaded, "Unavailable": allocator.ErrUnavailable,
	"InvalidRequest": allocator.ErrInvalidRequest, "NotAuthorized": allocator.ErrNotAuthorized,
	"OutcomeUnknown": allocator.ErrOutcomeUnknown, "ServerEnded": allocator.ErrServerEnded, "Cancelled": context.Canceled,
	"MatchNotFound": allocator.ErrMatchNotFound,
}

var objects, cancellations sync.Map

type traceKey struct{}

func run(ctx context.Context, c command, object any) (any, error) {
	switch c.Op {
	case "open":
		options := c.Options.Options
		options.URLs, options.Timeout = c.Options.URL, c.Options.TimeoutMs*time.Millisecond
		options.AddHeaders = func(ctx context.Context, header http.Header) {
			if trace, _ := ctx.Value(traceKey{}).(string); trace != "" {
				header.Set("traceparent", trace)
			}
		}
		client, err := allocator.NewClient(options)
		objects.Store(c.ID, client)
		return nil, err
	case "close":
		object.(*allocator.Client).Close()
		return nil, nil
	case "cancel":
		cancel, _ := cancellations.Load(c.Of)
		cancel.(context.CancelFunc)()
		return nil, nil
	case "confirm":
		return nil, object.(*allocator.Allocation).Confirm(ctx)
	case "endedMatches":
		return nil, follow(ctx, c, object.(*allocator.Client))
	case "confirmMatch", "getMatch", "waitForStop", "endMatch", "joinMatch", "listMatches", "listMatchesPage":
		return ask(ctx, c, object.(*allocator.Client))
	}
	given, request := c.Request, c.Request.Request
	request.Wait, request.ClaimTimeout = given.WaitSeconds*time.Second, given.ClaimTimeoutSeconds*time.Second
	request.MaxLatency, request.Load = given.MaxLatencyMs*time.Millisecond, given.LoadSeconds*time.Second
	if name, ok := given.Replaces.(string); ok {
		request.Replaces = name
	} else {
		request.AlsoReplaces = convert[[]string](given.Replaces)
	}
	if given.Seats != nil {
		request.Seats = &given.Seats.Seats
		request.Seats.Hold = given.Seats.HoldSeconds * time.Second
	}
	for _, each := range given.Latencies {
		ms, isNumber := each.Ms.(float64)
		if !isNumber {
			ms = -1
		}
		request.Latencies = append(request.Latencies, allocator.Latency{Player: each.Player, Region: each.Region, RTT: time.Duration(ms) * time.Millisecond})
	}
	a, err := object.(*allocator.Client).Allocate(ctx, request)
	if err != nil {
		return nil, err
	}
	objects.Store(c.ID, a)
	return describe(a), nil
}

func convert[T any](value any) (converted T) {
	if text, err := json.Marshal(value); err != nil || json.Unmarshal(text, &converted) != nil {
		panic(value)
	}
	return converted
}

// describe spells the names of fields as the Node.js client does.
func describe(result any) map[string]any {
	fields := map[string]any{}
	for name, value := range convert[map[string]any](result) {
		fields[strings.ToLower(name[:1])+strings.NewReplacer("UID", "Uid", "ID", "Id").Replace(name[1:])] = value
	}
	return fields
}

func describeAll(matches []*allocator.Match) []any {
	described := []any{}
	for _, each := range matches {
		described = append(described, describe(each))
	}
	return described
}

func load(ctx context.Context, given allocator.MatchName, id int) allocator.MatchName {
	stored, ok := objects.Load(id)
	if !ok {
		return given
	} else if _, isMatch := stored.(*allocator.Match); isMatch {
		match := convert[allocator.Match](stored)
		return match.MatchName()
	}
	loaded := convert[allocator.Allocation](stored)
	if loaded.Confirm(ctx) == nil {
		panic("a stored result confirmed without a client")
	}
	return loaded.MatchName()
}

func follow(ctx context.Context, c command, client *allocator.Client) error {
	send := func(event map[string]any) { write(map[string]any{"id": c.ID, "event": event}) }
	return client.EndedMatches(ctx, allocator.EndHandlers{
		Open: func(ctx context.Context) (results []*allocator.Allocation, err error) {
			text, _ := os.ReadFile(c.File)
			file := convert[struct {
				Fault   string
				Results []struct {
					Match  allocator.Allocation
					Stored int
					JSON   string
				}
			}](json.RawMessage(text))
			send(map[string]any{"round": true})
			if file.Fault == "throws" {
				return nil, errors.New("the database is down")
			} else if file.Fault == "hangs" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			for _, each := range file.Results {
				if each.JSON != "" {
					// A field that another language spells differently stays empty.
					_ = json.Unmarshal([]byte(each.JSON), &each.Match)
				} else if stored, ok := objects.Load(each.Stored); ok {
					each.Match = convert[allocator.Allocation](stored)
				}
				results = append(results, &each.Match)
			}
			return results, nil
		},
		OnEnd: func(end *allocator.Match) error {
			send(map[string]any{"end": describe(end)})
			time.Sleep(c.ConsumeMs * time.Millisecond)
			return nil
		},
		OnError: func(err error, about allocator.MatchName) {
			send(map[string]any{"error": describeError(err, nil), "about": describe(about)})
		},
	})
}

func ask(ctx context.Context, c command, client *allocator.Client) (any, error) {
	name, r := load(ctx, c.Match, c.Stored), c.Request
	filter := allocator.MatchFilter{
		Fleet: r.Fleet, Region: r.Region, Labels: r.Labels, IncludeValues: r.IncludeValues, PageSize: r.PageSize, FreeSeats: r.FreeSeats, List: r.List,
	}
	switch c.Op {
	case "confirmMatch":
		return nil, client.Confirm(ctx, name)
	case "endMatch":
		return client.EndMatch(ctx, name)
	case "getMatch":
		match, err := client.GetMatch(ctx, name)
		objects.Store(c.ID, match)
		return describe(match), err
	case "waitForStop":
		match, err := client.WaitForStop(ctx, name)
		return describe(match), err
	case "joinMatch":
		r.Seats.Hold = r.Seats.HoldSeconds * time.Second
		match, err := client.JoinMatch(ctx, name, r.Seats.Seats)
		objects.Store(c.ID, match)
		return describe(match), err
	case "listMatchesPage":
		page, err := client.ListMatchesPage(ctx, filter, r.PageToken)
		if err != nil {
			return nil, err
		}
		unreachable := append([]string{}, page.Unreachable...)
		return map[string]any{"matches": describeAll(page.Matches), "nextPageToken": page.NextPageToken, "unreachable": unreachable}, nil
	}
	matches, err := client.ListMatches(ctx, filter)
	described := describeAll(matches)
	if err != nil {
		return map[string]any{"matches": described, "error": describeError(err, client)}, nil
	}
	return map[string]any{"matches": described}, nil
}

func serve(ctx context.Context, c command) map[string]any {
	timeout := time.Hour
	if c.Request.TimeoutMs > 0 {
		timeout = c.Request.TimeoutMs * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, traceKey{}, c.Traceparent), timeout)
	defer cancel()
	object, _ := objects.Load(c.Of)
	result, err := run(ctx, c, object)
	if err == nil {
		return map[string]any{"id": c.ID, "result": result}
	}
	return map[string]any{"id": c.ID, "error": describeError(err, object)}
}

func describeError(err error, object any) map[string]any {
	described := map[string]any{"message": err.Error(), "text": fmt.Sprintf("%#v %+v", err, object)}
	for name, kind := range kinds {
		if errors.Is(err, kind) {
			described["kind"] = name
		}
	}
	if typed, ok := errors.AsType[*allocator.Error](err); ok {
		described["reason"] = typed.Reason
		described["parameters"] = typed.Parameters()
	}
	return described
}

func write(line map[string]any) {
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		panic(err)
	}
}

func main() {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var c command
		if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
			panic(err)
		}
		// The next command may already cancel this one.
		ctx, cancel := context.WithCancel(context.Background())
		cancellations.Store(c.ID, cancel)
		go func() { write(serve(ctx, c)) }()
	}
}
