package main

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/heroiclabs/nakama-common/runtime"
)

// rememberMatch stores a user's match, because their client can miss the notification, or restart.
func rememberMatch(ctx context.Context, logger runtime.Logger, nk runtime.NakamaModule, user, id string) {
	last := &runtime.StorageWrite{Collection: "matches", Key: "last", UserID: user, Value: fmt.Sprintf(`{"id": %q}`, id)}
	if _, err := nk.StorageWrite(ctx, []*runtime.StorageWrite{last}); err != nil {
		logger.Error("Cannot store the match of user %s: %v", user, err)
	}
}

// returnToMatch joins the caller's last match. STADION_REJOIN admits them even if it is private.
func returnToMatch(ctx context.Context, logger runtime.Logger, db *sql.DB, nk runtime.NakamaModule, _ string) (string, error) {
	user, _ := ctx.Value(runtime.RUNTIME_CTX_USER_ID).(string)
	last, err := nk.StorageRead(ctx, []*runtime.StorageRead{{Collection: "matches", Key: "last", UserID: user}})
	if err != nil {
		logger.Error("Cannot read the match of user %s: %v", user, err)
		return "", runtime.NewError("try again later", unavailable)
	} else if len(last) == 0 {
		return "", runtime.NewError("there is no such match", notFound)
	}
	return joinMatch(ctx, logger, db, nk, last[0].Value)
}
