#include "AgonesClient.h"

#include "AgonesJson.h"
#include "HttpModule.h"
#include "Interfaces/IHttpRequest.h"
#include "Interfaces/IHttpResponse.h"

DEFINE_LOG_CATEGORY(LogAgones);

/** Shared with the engine's completion delegate, which can outlive the call. */
struct FAgonesAttempt
{
	bool bComplete = false;
	/** Zero unless a whole response arrived. */
	int32 HttpStatus = 0;
	FString Body;
};

struct FAgonesPendingCall
{
	FAgonesRequest Request;
	FAgonesClient::FOnResponse OnResponse;
	FAgonesClient::FOnError OnError;
	double Deadline = 0;
	FAgonesBackoff Backoff;
	FHttpRequestPtr Http;
	TSharedPtr<FAgonesAttempt> Attempt;
	bool bProbing = false;
	bool bDone = false;

	bool IsIdempotent() const { return Request.Verb == TEXT("GET") || Request.Path == TEXT("/health"); }

	void Fail(EAgonesErrorCode Code, const FString& Message)
	{
		bDone = true;
		FAgonesError Error;
		Error.Code = Code;
		Error.ErrorMessage = Message;
		UE_LOG(LogAgones, Warning, TEXT("%s %s failed: %s"), *Request.Verb, *Request.Path, *Message);
		OnError(Error);
	}
};

static FString AgonesVariable(const TCHAR* Name, const FString& Default)
{
	const FString Value = FPlatformMisc::GetEnvironmentVariable(Name);
	return Value.IsEmpty() ? Default : Value;
}

FAgonesClient::FAgonesClient(const FString& DefaultPort)
{
	const FString Host = AgonesVariable(TEXT("AGONES_SDK_GRPC_HOST"), TEXT("127.0.0.1"));
	const FString Port = AgonesVariable(TEXT("AGONES_SDK_HTTP_PORT"), DefaultPort);
	int64 Number = 0;
	if (!AgonesJson::ParseInteger(Port, Number) || Number < 1 || Number > 65535)
	{
		ConfigurationError = TEXT("AGONES_SDK_HTTP_PORT or HttpPort must be a port from 1 to 65535, got ") + Port;
	}
	HostAndPort = (Host.Contains(TEXT(":")) ? TEXT("[") + Host + TEXT("]") : Host) + TEXT(":") + Port;
}

void FAgonesClient::Send(const FAgonesRequest& Request, float TimeoutSeconds, FOnResponse OnResponse, FOnError OnError)
{
	const TSharedRef<FAgonesPendingCall> Call = MakeShared<FAgonesPendingCall>();
	Call->Request = Request;
	Call->OnResponse = MoveTemp(OnResponse);
	Call->OnError = MoveTemp(OnError);
	Call->Deadline = Now + TimeoutSeconds;
	// The engine does not say whether a failed request reached the server, so a write cannot be retried.
	// Instead it waits until the server responds to a probe, normally with 404, and is then sent once.
	Call->bProbing = !Call->IsIdempotent();
	Calls.Add(Call);
}

void FAgonesClient::Tick(float DeltaSeconds)
{
	// Calls cannot advance during a long frame, such as a map load, so it must not use up their deadlines.
	Now += FMath::Min(DeltaSeconds, 1.0f);
	// Callbacks can add calls.
	const TArray<TSharedRef<FAgonesPendingCall>> Snapshot = Calls;
	for (const TSharedRef<FAgonesPendingCall>& Call : Snapshot)
	{
		if (!Call->bDone)
		{
			Advance(*Call);
		}
	}
	Calls.RemoveAll([](const TSharedRef<FAgonesPendingCall>& Call) { return Call->bDone; });
}

void FAgonesClient::Close()
{
	for (const TSharedRef<FAgonesPendingCall>& Call : Calls)
	{
		if (Call->Attempt.IsValid() && (Call->bProbing || Call->IsIdempotent()))
		{
			Call->Http->CancelRequest();
		}
		if (Call->bProbing && !Call->bDone && IsConfigured())
		{
			Start(*Call, Call->Request);
		}
		Call->bDone = true;
	}
	Calls.Reset();
}

void FAgonesClient::Advance(FAgonesPendingCall& Call) const
{
	if (!IsConfigured())
	{
		Call.Fail(EAgonesErrorCode::InvalidArgument, ConfigurationError);
	}
	else if (Call.Attempt.IsValid() && Call.Attempt->bComplete)
	{
		Complete(Call);
	}
	else if (Now >= Call.Deadline)
	{
		if (Call.Attempt.IsValid())
		{
			Call.Http->CancelRequest();
		}
		Call.Fail(EAgonesErrorCode::DeadlineExceeded, TEXT("timed out waiting for the SDK server at ") + HostAndPort);
	}
	else if (!Call.Attempt.IsValid() && Now >= Call.Backoff.RetryAt)
	{
		Start(Call, Call.bProbing ? FAgonesRequest{TEXT("GET"), TEXT("/probe")} : Call.Request);
	}
}

void FAgonesClient::Start(FAgonesPendingCall& Call, const FAgonesRequest& Request) const
{
	const TSharedRef<FAgonesAttempt> Attempt = MakeShared<FAgonesAttempt>();
	Call.Attempt = Attempt;
	Call.Http = FHttpModule::Get().CreateRequest();
	Call.Http->SetVerb(Request.Verb);
	Call.Http->SetURL(TEXT("http://") + HostAndPort + Request.Path);
	// libcurl resends a request that fails on a reused connection, so never reuse one.
	Call.Http->SetHeader(TEXT("Connection"), TEXT("close"));
	if (Request.Verb != TEXT("GET"))
	{
		Call.Http->SetHeader(TEXT("Content-Type"), TEXT("application/json"));
		Call.Http->SetContentAsString(Request.Body);
	}
	Call.Http->OnProcessRequestComplete().BindLambda(
		[Attempt](FHttpRequestPtr, FHttpResponsePtr Response, bool bSucceeded) {
			Attempt->bComplete = true;
			if (bSucceeded && Response.IsValid())
			{
				Attempt->HttpStatus = Response->GetResponseCode();
				Attempt->Body = Response->GetContentAsString();
			}
		});
	Call.Http->ProcessRequest();
}

void FAgonesClient::Complete(FAgonesPendingCall& Call) const
{
	const int32 HttpStatus = Call.Attempt->HttpStatus;
	const TSharedPtr<FJsonValue> Json = AgonesJson::ParseObject(Call.Attempt->Body);
	Call.Attempt.Reset();
	if ((HttpStatus == 0 || HttpStatus == 429 || HttpStatus == 503) && (Call.bProbing || Call.IsIdempotent()))
	{
		// A sidecar starts together with its game. For the first seconds, a failed connection causes no back-off.
		constexpr double StartSeconds = 5;
		if (HttpStatus == 0 && Now < StartSeconds)
		{
			Call.Backoff = FAgonesBackoff();
		}
		Call.Backoff.Fail(Now);
	}
	else if (Call.bProbing)
	{
		Call.bProbing = false;
		Advance(Call);
	}
	else if (HttpStatus == 0)
	{
		Call.Fail(EAgonesErrorCode::Unavailable, TEXT("lost the connection to the SDK server at ") + HostAndPort);
	}
	else if (HttpStatus != 200)
	{
		const FAgonesError Error = AgonesJson::ReadError(HttpStatus, Json);
		Call.Fail(Error.Code, Error.ErrorMessage);
	}
	else if (Json.IsValid() && Call.OnResponse(*Json))
	{
		Call.bDone = true;
	}
	else
	{
		Call.Fail(EAgonesErrorCode::Internal, TEXT("malformed response from the SDK server"));
	}
}
