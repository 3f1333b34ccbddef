// Runs the conformance harness's commands with the Unreal plugin.
#include "AgonesSubsystem.h"
#include "engine/Json.h"

#include <iostream>

using FJson = nlohmann::json;

static void to_json(FJson& Out, const FString& Text)
{
	Out = Text.Std;
}

template <typename T>
static FJson ToJson(const TMap<FString, T>& Map)
{
	FJson Out;
	for (const auto& Entry : Map)
		Out[Entry.Key.Std] = Entry.Value;
	return Out;
}

static FJson ToJson(const TArray<FString>& Items)
{
	return std::vector<FString>(Items.begin(), Items.end());
}

static FJson ToJson(const FGameServerResponse& GameServer)
{
	const auto& [Meta, Spec, Status] = GameServer;
	FJson Json;
	Json["object_meta"] = {{"name", Meta.Name}, {"namespace", Meta.Namespace}, {"uid", Meta.Uid},
		{"resource_version", Meta.ResourceVersion}, {"generation", Meta.Generation},
		{"creation_timestamp", Meta.CreationTimestamp}, {"deletion_timestamp", Meta.DeletionTimestamp},
		{"annotations", ToJson(Meta.Annotations)}, {"labels", ToJson(Meta.Labels)}};
	Json["spec"]["health"] = {{"disabled", Spec.Health.bDisabled}, {"period_seconds", Spec.Health.PeriodSeconds},
		{"failure_threshold", Spec.Health.FailureThreshold},
		{"initial_delay_seconds", Spec.Health.InitialDelaySeconds}};
	FJson& Out = Json["status"] = {{"state", Status.State}, {"address", Status.Address}};
	Out["players"] = {
		{"count", Status.Players.Count}, {"capacity", Status.Players.Capacity}, {"ids", ToJson(Status.Players.Ids)}};
	for (const FAddress& Address : Status.Addresses)
		Out["addresses"].push_back({{"type", Address.Type}, {"address", Address.Address}});
	for (const FPort& Port : Status.Ports)
		Out["ports"].push_back({{"name", Port.Name}, {"port", Port.Port}});
	for (const auto& [Key, Counter] : Status.Counters)
		Out["counters"][Key.Std] = {{"count", Counter.Count}, {"capacity", Counter.Capacity}};
	for (const auto& [Key, List] : Status.Lists)
		Out["lists"][Key.Std] = {{"capacity", List.Capacity}, {"values", ToJson(List.Values)}};
	return Json;
}

static void Print(const FJson& Line)
{
	std::cout << Line << std::endl;
}

static void Reply(const FJson& Value = nullptr)
{
	Print({{"ok", Value}});
}

static void Execute(UAgonesSubsystem& Sdk, const std::string& Command, const std::string& A, const std::string& B)
{
	static std::map<std::string, FGameServerDelegate> Watches;
	const FAgonesErrorDelegate Fail = [](const FAgonesError& Error) {
		Print({{"error", {{"code", Error.Code}, {"message", Error.ErrorMessage}}}});
	};
	const auto Done = [](const auto&) { Reply(); };
	const auto Count = [](const auto& Response) { Reply(Response.Count); };
	const auto Capacity = [](const auto& Response) { Reply(Response.Capacity); };
	const auto Connected = [](const auto& Response) { Reply(Response.bConnected); };
	const auto Contains = [B](const FList& List) { Reply(std::count(List.Values.begin(), List.Values.end(), B) > 0); };

	if (Command == "gameserver")
		return Sdk.GameServer([](const auto& Response) { Reply(ToJson(Response)); }, Fail);
	if (Command == "ready")
		return Sdk.Ready(Done, Fail);
	if (Command == "allocate")
		return Sdk.Allocate(Done, Fail);
	if (Command == "shutdown")
		return Sdk.Shutdown(Done, Fail);
	if (Command == "reserve")
		return Sdk.Reserve(std::stoll(A), Done, Fail);
	if (Command == "label")
		return Sdk.SetLabel(A, B, Done, Fail);
	if (Command == "annotation")
		return Sdk.SetAnnotation(A, B, Done, Fail);
	if (Command == "count")
		return Sdk.GetCounter(A, Count, Fail);
	if (Command == "capacity")
		return Sdk.GetCounter(A, Capacity, Fail);
	if (Command == "increment")
		return Sdk.IncrementCounter(A, std::stoll(B), Done, Fail);
	if (Command == "decrement")
		return Sdk.DecrementCounter(A, std::stoll(B), Done, Fail);
	if (Command == "set-count")
		return Sdk.SetCounterCount(A, std::stoll(B), Done, Fail);
	if (Command == "set-capacity")
		return Sdk.SetCounterCapacity(A, std::stoll(B), Done, Fail);
	if (Command == "values")
		return Sdk.GetList(A, [](const FList& List) { Reply(ToJson(List.Values)); }, Fail);
	if (Command == "length")
		return Sdk.GetList(A, [](const FList& List) { Reply(List.Values.Num()); }, Fail);
	if (Command == "contains")
		return Sdk.GetList(A, Contains, Fail);
	if (Command == "append")
		return Sdk.AddListValue(A, B, Done, Fail);
	if (Command == "delete")
		return Sdk.RemoveListValue(A, B, Done, Fail);
	if (Command == "list-capacity")
		return Sdk.GetList(A, Capacity, Fail);
	if (Command == "set-list-capacity")
		return Sdk.SetListCapacity(A, std::stoll(B), Done, Fail);
	if (Command == "player-connect")
		return Sdk.PlayerConnect(A, Connected, Fail);
	if (Command == "player-disconnect")
		return Sdk.PlayerDisconnect(A, [](const auto& Response) { Reply(Response.bDisconnected); }, Fail);
	if (Command == "player-connected")
		return Sdk.IsPlayerConnected(A, Connected, Fail);
	if (Command == "players")
		return Sdk.GetConnectedPlayers([](const auto& Response) { Reply(ToJson(Response.ConnectedPlayers)); }, Fail);
	if (Command == "player-count")
		return Sdk.GetPlayerCount(Count, Fail);
	if (Command == "player-capacity")
		return Sdk.GetPlayerCapacity(Count, Fail);
	if (Command == "set-player-capacity")
		return Sdk.SetPlayerCapacity(std::stoll(A), Done, Fail);
	if (Command == "connect")
	{
		// The plugin's Connect also calls Ready, so Main.cpp tests it instead.
		Sdk.RequestTimeoutSeconds = std::stof(A) / 1000;
		Sdk.GameServer(Done, Fail);
		Sdk.RequestTimeoutSeconds = std::stof(B) / 1000;
		return;
	}

	const auto PrintUpdate = [A](const auto& Response) { Print({{"watch", A}, {"gameserver", ToJson(Response)}}); };
	if (Command == "health")
		Sdk.Health({}, {});
	else if (Command == "watch")
		Sdk.WatchGameServer(Watches[A] = PrintUpdate);
	else if (Command == "unwatch")
		Sdk.UnwatchGameServer(Watches[A]);
	else
		throw std::invalid_argument("unknown command " + Command);
	Reply();
}

void RunDriver(UAgonesSubsystem& Sdk)
{
	std::cin.tie(nullptr);
	std::thread Input([&Sdk] {
		for (std::string Line; std::getline(std::cin, Line);)
		{
			auto Words = FJson::parse(Line).get<std::vector<std::string>>();
			Words.resize(3);
			FGameThread::Post([&Sdk, Words] { Execute(Sdk, Words[0], Words[1], Words[2]); });
		}
		FGameThread::Post([] { GIsRequestingExit = true; });
	});
	FGameThread::RunUntil(GIsRequestingExit);
	Input.join();
}
