package allocator

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
)

const (
	maxMatchesPerRequest = 500
	concurrentRequests   = 8
	// maxLookups is for each round. A lookup can cost a request to the API server.
	maxLookups = 10
)

// checkBody is the response to a check.
type checkBody struct {
	Ended   []responseBody
	Missing []string
	// Each of Errors is about one entry, or else one cluster.
	Errors []struct{ MatchUID, Cluster, Reason, Message string }
}

// matchCheck asks the allocators which matches of one group have ended.
type matchCheck struct {
	*group
	client *Client
	onEnd  func(matchUID string, end *responseBody)
	report func(error, MatchName)
}

type checkResult struct {
	// missing has the matches that no cache has. They have not necessarily ended.
	missing []string
	// failures has the error of each endpoint, if none has responded.
	failures []*Error
}

func chunks[T any](items []T, size int) (all [][]T) {
	for len(items) > size {
		all, items = append(all, items[:size]), items[size:]
	}
	return append(all, items)
}

// run still finds out whether the endpoints accept the call if there are no matches.
func (m *matchCheck) run(ctx context.Context, matchUIDs []string) (result checkResult) {
	hasResponse := false
	for _, wave := range chunks(chunks(matchUIDs, maxMatchesPerRequest), concurrentRequests) {
		for _, each := range atOnce(wave, func(batch []string) checkResult { return m.checkBatch(ctx, batch) }) {
			result = checkResult{append(result.missing, each.missing...), each.failures}
			hasResponse = hasResponse || len(each.failures) == 0
		}
	}
	if hasResponse {
		result.failures = nil
	}
	return result
}

// lookUp asks about some missing matches one by one, because only that call may conclude from absence. A random choice starves none.
func (m *matchCheck) lookUp(ctx context.Context, missing []string) {
	rand.Shuffle(len(missing), func(i, j int) { missing[i], missing[j] = missing[j], missing[i] })
	atOnce(missing[:min(len(missing), maxLookups)], func(matchUID string) any {
		m.get(ctx, matchUID)
		return nil
	})
}

// homes returns the endpoints whose clusters may have the matches. Only they can say that one is missing.
func (m *matchCheck) homes() []*endpoint {
	if m.home != nil && !m.client.sameCluster {
		return []*endpoint{m.home}
	}
	return m.client.endpoints
}

// checkBatch asks the other URLs while the home fails. They may still lead to the matches, and an end is true whoever reports it.
func (m *matchCheck) checkBatch(ctx context.Context, matchUIDs []string) (result checkResult) {
	endpoints := preferring(m.client.endpoints, func(e *endpoint) bool { return e == m.home })
	var problems []*Error
	missing, hasResponse := slices.Clone(matchUIDs), false
	for _, e := range preferring(endpoints, func(e *endpoint) bool { return !e.isDown() }) {
		body, err := m.ask(ctx, e, matchUIDs)
		if err != nil {
			result.failures = append(result.failures, err)
		}
		if !slices.Contains(m.homes(), e) {
			continue
		} else if err != nil {
			problems = append(problems, err)
			continue
		}
		missing, hasResponse = slices.DeleteFunc(missing, func(each string) bool { return !slices.Contains(body.Missing, each) }), true
		if m.client.sameCluster || m.home != nil {
			break
		}
	}
	// A replica stands in for the others, and a region need not be known at every URL.
	problems = slices.DeleteFunc(problems, func(err *Error) bool {
		return hasResponse && (m.client.sameCluster || err.Reason == "UNKNOWN_REGION")
	})
	for _, err := range problems {
		m.report(err, m.name())
	}
	if len(problems) == 0 {
		result.missing = missing
	}
	if len(result.failures) < len(endpoints) {
		result.failures = nil
	}
	return result
}

// ask passes on the ends and the problems that the response names.
func (m *matchCheck) ask(ctx context.Context, e *endpoint, matchUIDs []string) (*checkBody, *Error) {
	names := map[string]string{}
	for _, each := range matchUIDs {
		names[each] = m.results[each][0].Name
	}
	a, err := m.call(ctx, "check", map[string]any{"matches": names, "source": m.source}, []*endpoint{e})
	if err != nil {
		return nil, err
	}
	for _, end := range a.check.Ended {
		m.onEnd(end.MatchUID, &end)
	}
	if !slices.Contains(m.homes(), e) {
		return a.check, nil
	}
	for _, each := range a.check.Errors {
		err := &Error{Kind: cmp.Or(kindByReason[each.Reason], ErrUnavailable), Message: each.Message, Reason: each.Reason, Endpoint: e.url, Cluster: each.Cluster}
		if each.Reason == "UNKNOWN_REGION" {
			return nil, err
		} else if each.MatchUID != "" {
			m.reportMatch(err, each.MatchUID)
		} else {
			m.report(err, m.name())
		}
	}
	return a.check, nil
}

// get sends no match ID, because that would follow a replacement.
func (m *matchCheck) get(ctx context.Context, matchUID string) {
	fields := map[string]any{"gameServerName": m.results[matchUID][0].Name, "matchUid": matchUID}
	switch a, err := m.call(ctx, "get", fields, m.homes()); {
	case err.is(ErrMatchNotFound):
		m.onEnd(matchUID, &responseBody{Outcome: OutcomeUnknown, EndReason: "Unknown", StopResult: StopUnknown})
	case err.is(ErrInvalidRequest):
		m.reportMatch(err, matchUID)
	case err != nil:
		m.report(err, m.name())
	// Without an outcome, the end is not final yet.
	case a.State == "Ended" && a.Outcome != "":
		m.onEnd(matchUID, a.responseBody)
	}
}

func (m *matchCheck) reportMatch(err *Error, matchUID string) {
	for _, result := range m.results[matchUID] {
		m.report(err, result)
	}
}

// call does not retry an outage, because the next round asks again.
func (m *matchCheck) call(ctx context.Context, method string, fields map[string]any, endpoints []*endpoint) (*answer, *Error) {
	fields["namespace"], fields["region"] = m.namespace, m.region
	q := question{method: method, body: encode(fields), endpoints: endpoints, sameCluster: m.client.sameCluster, isExact: true, hasOthers: true}
	answers, err := m.client.ask(ctx, q)
	if err == nil {
		return answers[0], nil
	}
	// Any other error is a cancellation, after which nobody reads the reports.
	failure := &Error{Kind: ErrUnavailable, Message: err.Error()}
	errors.As(err, &failure)
	return nil, failure
}
