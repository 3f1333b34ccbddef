module driver

go 1.26.5

require (
	github.com/heroiclabs/nakama-common v1.47.0
	stadion.dev/allocator v0.0.0
	stadion.dev/nakama v0.0.0
)

require google.golang.org/protobuf v1.36.11 // indirect

replace (
	stadion.dev/allocator => ../../../../clients/go
	stadion.dev/nakama => ../../../../clients/nakama
)
