package allocator

import (
	"errors"
	"fmt"
	"time"
)

const reportTime = time.Minute

// reportThrottle owns the problems that were reported in this minute, and admits each once. A message does not set one apart.
type reportThrottle struct {
	reported map[problemKey]bool
	since    time.Time
}

type problemKey struct {
	kind  string
	about MatchName
}

func (t *reportThrottle) admits(err error, about MatchName, now time.Time) bool {
	if now.Sub(t.since) >= reportTime {
		t.reported, t.since = map[problemKey]bool{}, now
	}
	key := problemKey{fmt.Sprintf("%T", err), about}
	if e, ok := errors.AsType[*Error](err); ok {
		key.kind = fmt.Sprintln(e.Kind, e.Reason, e.Endpoint, e.Cluster)
	}
	isNew := !t.reported[key]
	t.reported[key] = true
	return isNew
}
