// The Blueprint types of the SDK, with the names that the Agones plugin gives them.
#pragma once

#include "CoreMinimal.h"
#include "Classes.generated.h"

/** The gRPC status codes, which the REST protocol also uses. */
UENUM(BlueprintType)
enum class EAgonesErrorCode : uint8
{
	Ok,
	Cancelled,
	Unknown,
	InvalidArgument,
	DeadlineExceeded,
	NotFound,
	AlreadyExists,
	PermissionDenied,
	ResourceExhausted,
	FailedPrecondition,
	Aborted,
	OutOfRange,
	Unimplemented,
	Internal,
	Unavailable,
	DataLoss,
	Unauthenticated,
};

USTRUCT(BlueprintType)
struct FObjectMeta
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Name;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Namespace;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Uid;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString ResourceVersion;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Generation = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 CreationTimestamp = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 DeletionTimestamp = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TMap<FString, FString> Annotations;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TMap<FString, FString> Labels;
};

USTRUCT(BlueprintType)
struct FHealth
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	bool bDisabled = false;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int32 PeriodSeconds = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int32 FailureThreshold = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int32 InitialDelaySeconds = 0;
};

USTRUCT(BlueprintType)
struct FSpec
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FHealth Health;
};

USTRUCT(BlueprintType)
struct FAddress
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Type;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Address;
};

USTRUCT(BlueprintType)
struct FPort
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Name;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int32 Port = 0;
};

USTRUCT(BlueprintType)
struct FCounter
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Count = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Capacity = 0;
};

USTRUCT(BlueprintType)
struct FList
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadWrite, Category = "Agones")
	FString Name;

	UPROPERTY(BlueprintReadWrite, Category = "Agones")
	int64 Capacity = 0;

	UPROPERTY(BlueprintReadWrite, Category = "Agones")
	TArray<FString> Values;
};

USTRUCT(BlueprintType)
struct FAgonesPlayerStatus
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Count = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Capacity = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TArray<FString> Ids;
};

USTRUCT(BlueprintType)
struct FStatus
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString State;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString Address;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TArray<FAddress> Addresses;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TArray<FPort> Ports;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FAgonesPlayerStatus Players;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TMap<FString, FCounter> Counters;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TMap<FString, FList> Lists;
};

USTRUCT(BlueprintType)
struct FGameServerResponse
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FObjectMeta ObjectMeta;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FSpec Spec;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FStatus Status;
};

USTRUCT(BlueprintType)
struct FCounterResponse
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Count = 0;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Capacity = 0;
};

USTRUCT(BlueprintType)
struct FCountResponse
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	int64 Count = 0;
};

USTRUCT(BlueprintType)
struct FConnectedResponse
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	bool bConnected = false;
};

USTRUCT(BlueprintType)
struct FDisconnectResponse
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	bool bDisconnected = false;
};

USTRUCT(BlueprintType)
struct FConnectedPlayersResponse
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	TArray<FString> ConnectedPlayers;
};

USTRUCT(BlueprintType)
struct FEmptyResponse
{
	GENERATED_BODY()
};

USTRUCT(BlueprintType)
struct FAgonesError
{
	GENERATED_BODY()

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	EAgonesErrorCode Code = EAgonesErrorCode::Unknown;

	UPROPERTY(BlueprintReadOnly, Category = "Agones")
	FString ErrorMessage;
};
