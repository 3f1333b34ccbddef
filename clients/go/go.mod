module stadion.dev/allocator

// A Nakama plugin imports this module, so it can require no later Go than ../nakama does.
go 1.26
