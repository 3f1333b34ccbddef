package nakama

import (
	"context"
	"maps"
	"slices"
	"sync"
)

// openMatches is a node's copy of the storage. It has the node's own changes at once, and those of other nodes after a refresh.
type openMatches struct {
	storage storage

	mu   sync.Mutex
	byID map[string]*openMatch
	// changed has the IDs that this node has added or removed since the last refresh began, which may not have seen that.
	changed map[string]bool
}

func newOpenMatches(s storage) *openMatches {
	return &openMatches{storage: s, byID: map[string]*openMatch{}, changed: map[string]bool{}}
}

func (o *openMatches) add(ctx context.Context, match *openMatch) error {
	if err := o.storage.write(ctx, match); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.byID[match.ID], o.changed[match.ID] = match, true
	return nil
}

func (o *openMatches) remove(ctx context.Context, id string) error {
	if err := o.storage.delete(ctx, id); err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.byID, id)
	o.changed[id] = true
	return nil
}

// get returns nil unless the match is open.
func (o *openMatches) get(id string) *openMatch {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.byID[id]
}

func (o *openMatches) all() []*openMatch {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.byID))
}

// refresh keeps the copy if it fails. Only one may run at a time.
func (o *openMatches) refresh(ctx context.Context) error {
	o.mu.Lock()
	clear(o.changed)
	o.mu.Unlock()
	stored, err := o.storage.readAll(ctx)
	if err != nil {
		return err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for id := range o.changed {
		if match, isOpen := o.byID[id]; isOpen {
			stored[id] = match
		} else {
			delete(stored, id)
		}
	}
	o.byID = stored
	return nil
}
