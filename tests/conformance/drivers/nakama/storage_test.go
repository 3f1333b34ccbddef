package driver

import (
	"context"
	"errors"
	"sync"

	"github.com/heroiclabs/nakama-common/api"
	"github.com/heroiclabs/nakama-common/runtime"
)

const (
	collection = "stadion_open_matches"
	systemUser = "00000000-0000-0000-0000-000000000000"
)

var errDatabase = errors.New("the database is down")

// database stands in for Nakama's storage. Its lists have one page.
type database struct {
	runtime.NakamaModule
	// afterWrite gives the result of a write that has taken effect.
	afterWrite   func() error
	failsDeletes bool

	mu      sync.Mutex
	objects []runtime.StorageWrite
}

func (d *database) StorageWrite(ctx context.Context, writes []*runtime.StorageWrite) ([]*api.StorageObjectAck, error) {
	d.mu.Lock()
	d.objects = append(d.objects, *writes[0])
	d.mu.Unlock()
	if d.afterWrite != nil {
		return nil, d.afterWrite()
	}
	return nil, ctx.Err()
}

func (d *database) StorageDelete(_ context.Context, deletes []*runtime.StorageDelete) error {
	if d.failsDeletes {
		return errDatabase
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	var kept []runtime.StorageWrite
	for _, o := range d.objects {
		if *deletes[0] != (runtime.StorageDelete{Collection: o.Collection, Key: o.Key, UserID: o.UserID}) {
			kept = append(kept, o)
		}
	}
	d.objects = kept
	return nil
}

// StorageList returns every user's objects if owner is empty, as Nakama does.
func (d *database) StorageList(_ context.Context, _, owner, collection string, _ int, _ string) (page []*api.StorageObject, _ string, _ error) {
	for _, o := range d.all() {
		if o.Collection == collection && (owner == "" || owner == o.UserID) {
			page = append(page, &api.StorageObject{Collection: collection, Key: o.Key, UserId: o.UserID, Value: o.Value})
		}
	}
	return page, "", nil
}

func (d *database) all() []runtime.StorageWrite {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.objects
}
