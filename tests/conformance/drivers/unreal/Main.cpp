// Hosts the plugin in place of the engine.
// The arguments are "driver", "example", "lifecycle" or "settings CHANGE default|ignore".
#include "ExampleGameInstance.h"
#include "engine/Network.h"

#include <csignal>

void RunDriver(UAgonesSubsystem& Sdk);

// Blueprint pins have these types in Agones.
static_assert(std::is_same_v<decltype(FHealth::PeriodSeconds), int32>);
static_assert(std::is_same_v<decltype(FHealth::FailureThreshold), int32>);
static_assert(std::is_same_v<decltype(FHealth::InitialDelaySeconds), int32>);

/** A UDP echo loop stands in for the engine's networking and game mode. */
static void RunExample()
{
	sockaddr_in Address{AF_INET, htons(std::stoi(std::getenv("PORT"))), {htonl(INADDR_LOOPBACK)}, {}};
	auto* Peer = reinterpret_cast<sockaddr*>(&Address);
	socklen_t Size = sizeof Address;
	const int Listener = socket(AF_INET, SOCK_DGRAM, 0);
	if (bind(Listener, Peer, Size) != 0)
		throw std::runtime_error("cannot listen");
	UExampleGameInstance Game;
	Game.Init();
	std::thread Echo([&] {
		for (std::string Text; Text.rfind("ACK: EXIT", 0) != 0;)
		{
			char Buffer[1024];
			Text = "ACK: " + std::string(Buffer, recvfrom(Listener, Buffer, sizeof Buffer, 0, Peer, &Size));
			sendto(Listener, Text.data(), Text.size(), 0, Peer, Size);
		}
		FGameThread::Post([&Game] { Game.EndMatch(); });
	});
	FGameThread::RunUntil(GIsRequestingExit);
	Echo.join();
}

/** Connects, replaces a list across a long frame, and calls Shutdown without waiting for the result. */
static void RunLifecycle(UAgonesSubsystem& Sdk)
{
	bool bConnected = false;
	Sdk.ConnectedDelegate.AddLambda([&](const auto&) { bConnected = true; });
	FGameThread::RunUntil(bConnected);

	FList List;
	List.Capacity = 3;
	List.Values.Add("replaced");
	bool bUpdated = false;
	Sdk.UpdateList("players", List, [&](const auto&) { bUpdated = true; }, [](const auto&) { std::abort(); });
	FTSTicker::GetCoreTicker().Tick(600);
	FGameThread::RunUntil(bUpdated);
	Sdk.Shutdown({}, {});
}

/** Tries to stop or slow the pings, and waits for the delayed Connect. */
static void RunSettings(UAgonesSubsystem& Sdk, const std::string& Change)
{
	if (Change == "disable")
		Sdk.bDisableAutoHealthPing = true;
	else if (Change == "call")
		Sdk.HealthPing(0);
	else
		Sdk.HealthRateSeconds = Change == "slow" ? 600 : 0;
	bool bConnected = false;
	Sdk.ConnectedDelegate.AddLambda([&](const auto&) { bConnected = true; });
	FGameThread::RunUntil(bConnected);
}

int main(int, char** Arguments)
{
	std::signal(SIGPIPE, SIG_IGN);
	const std::string Mode = Arguments[1];
	UAgonesSubsystem& Sdk = *UAgonesSubsystem::Get(nullptr);
	Sdk.bDisableAutoConnect = Sdk.bDisableAutoHealthPing = Mode == "driver";
	if (Mode == "settings")
	{
		Sdk.HealthRateSeconds = 0.05f;
		Sdk.ConnectDelaySeconds = 2;
		if (std::string(Arguments[3]) == "ignore")
			Sdk.bAllowStoppingHealthPings = false;
	}
	FSubsystemCollectionBase Collection;
	Sdk.Initialize(Collection);
	if (Mode == "driver")
		RunDriver(Sdk);
	else if (Mode == "example")
		RunExample();
	else if (Mode == "settings")
		RunSettings(Sdk, Arguments[2]);
	else
		RunLifecycle(Sdk);
	Sdk.Deinitialize();
	// The engine flushes its HTTP requests at exit.
	if (Mode == "lifecycle")
		FGameThread::RunUntil(FTransfer::bIdle);
	std::_Exit(0);
}
