package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/heroiclabs/nakama-common/runtime"
	"stadion.dev/nakama"
)

// settle stores a match's outcome, and gives each player a coin if the match was cut off.
// It is safe to repeat: both happen in one transaction, which fails if the outcome is already stored.
func settle(ctx context.Context, logger runtime.Logger, nk runtime.NakamaModule, end nakama.End) error {
	var refunds []*runtime.WalletUpdate
	if end.Outcome != "Completed" && end.Outcome != "Unknown" {
		for _, user := range end.UserIDs {
			refunds = append(refunds, &runtime.WalletUpdate{UserID: user, Changeset: map[string]int64{"coins": 1}})
		}
	}
	result := &runtime.StorageWrite{Collection: "results", Key: end.ID, Value: fmt.Sprintf(`{"outcome": %q}`, end.Outcome), Version: "*"}
	_, _, err := nk.MultiUpdate(ctx, nil, []*runtime.StorageWrite{result}, nil, refunds, false)
	if errors.Is(err, runtime.ErrStorageRejectedVersion) {
		return nil
	} else if err == nil {
		logger.Info("Match %s has ended: %s (%s)", end.ID, end.Outcome, end.Cause)
	}
	return err
}
