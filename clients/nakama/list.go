package nakama

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/allocator"
)

const (
	defaultLimit = 100
	maxPageSize  = 500
	// maxPages bounds the requests of one List, if other callers' matches keep its result short.
	maxPages      = 10
	maxQueryBytes = 4096
	freeSeatsTerm = "free>="
	// notDrainingTerm has no "=", because "draining" can be a key in STADION_LABELS.
	notDrainingTerm = "!draining"
)

type search struct {
	labels        map[string]string
	freeSeats     int
	skipsDraining bool
}

// List returns up to limit public matches that Create made, or 100 if limit is 0. Any page can be shorter, and the last has an empty cursor.
// The query has terms that must all hold, as in "mode=ctf free>=2". Each key must be in STADION_LABELS, and "free" needs STADION_SEATS.
// "free" leaves out the draining matches that take no new players, and the term "!draining" leaves out all of them.
func (m *FleetManager) List(ctx context.Context, query string, limit int, cursor string) ([]*runtime.InstanceInfo, string, error) {
	wanted, err := m.settings.parseQuery(query)
	if err != nil {
		return nil, "", err
	}
	if limit < 0 {
		return nil, "", invalid("limit must be 0 or more, got %d", limit)
	}
	limit = cmp.Or(limit, defaultLimit)
	filter := allocator.MatchFilter{Fleet: m.settings.fleet, Labels: (&record{Labels: wanted.labels}).serverLabels(), FreeSeats: wanted.freeSeats}
	instances := []*runtime.InstanceInfo{}
	for range maxPages {
		// A larger page would move the cursor past matches that do not fit.
		filter.PageSize = min(limit-len(instances), maxPageSize)
		page, err := m.client.ListMatchesPage(ctx, filter, cursor)
		if errors.Is(err, ErrInvalid) && cursor != "" {
			return nil, "", fmt.Errorf("the cursor must be from an earlier List: %w", err)
		} else if err != nil {
			return nil, "", err
		}
		if len(page.Unreachable) > 0 {
			m.logger.Warn("Stadion: a list lacks the matches of %s", strings.Join(page.Unreachable, ", "))
		}
		for _, match := range page.Matches {
			if r := recordOf(match); r != nil && wanted.accepts(match, r) && !m.isUndelivered(r.ID) {
				instances = append(instances, r.instance(match))
			}
		}
		if cursor = page.NextPageToken; cursor == "" || len(instances) >= limit {
			break
		}
	}
	return instances, cursor, nil
}

func (s search) accepts(match *allocator.Match, r *record) bool {
	if s.skipsDraining && match.Draining {
		return false
	}
	for key, value := range s.labels {
		if r.Labels[key] != value {
			return false
		}
	}
	return !r.IsPrivate && (r.HasSeats || s.freeSeats == 0)
}

// parseQuery refuses whatever it does not understand, because a dropped term would widen the search.
func (s settings) parseQuery(query string) (search, error) {
	if len(query) > maxQueryBytes {
		return search{}, invalid("the query must have at most %d bytes, got %d", maxQueryBytes, len(query))
	}
	wanted := search{labels: map[string]string{}}
	for term := range strings.FieldsSeq(query) {
		key, value, hasValue := strings.Cut(term, "=")
		number, isFreeSeats := strings.CutPrefix(term, freeSeatsTerm)
		count, err := strconv.Atoi(number)
		switch {
		case term == notDrainingTerm:
			wanted.skipsDraining = true
		case isFreeSeats && !s.hasSeats:
			return search{}, invalid("query term %.80q needs STADION_SEATS", term)
		case isFreeSeats && (err != nil || count < 1 || count > maxPlayersLimit):
			return search{}, invalid("query term %.80q needs a number from 1 to %d", term, maxPlayersLimit)
		case isFreeSeats:
			wanted.freeSeats = max(wanted.freeSeats, count)
		case !hasValue:
			return search{}, invalid("query term %.80q must be KEY=VALUE, %sNUMBER or %s", term, freeSeatsTerm, notDrainingTerm)
		case !slices.Contains(s.labels, key):
			return search{}, invalid("query term %.80q needs its key in STADION_LABELS, which has %q", term, s.labels)
		case !labelValue.MatchString(value):
			return search{}, invalid("query term %.80q needs a value of %s", term, labelRule)
		case wanted.labels[key] != "":
			return search{}, invalid("query term %.80q repeats its key", term)
		default:
			wanted.labels[key] = value
		}
	}
	return wanted, nil
}
