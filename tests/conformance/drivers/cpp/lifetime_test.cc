// Tests the C++ behaviour that the shared scenarios cannot reach. Needs an SDK server in local mode.
#include <agones/sdk.h>

#include <future>
#include <iostream>

static_assert(__cplusplus == 201703L, "Linking agones must not raise the standard of a C++17 game");

static void Expect(bool condition, const char* description) {
  if (condition) return;
  std::cerr << "Expected " << description << std::endl;
  std::abort();
}

static void CloseEndsBlockingWatch() {
  agones::SDK sdk;
  const auto caller = std::this_thread::get_id();
  const auto status = sdk.WatchGameServer([&](const auto&) {
    Expect(std::this_thread::get_id() == caller, "the callback to run on the calling thread");
    sdk.Close();
  });
  Expect(status.error_code() == agones::CANCELLED, "Close to cancel the watch");
  Expect(sdk.Ready().error_code() == agones::CANCELLED, "Close to cancel later calls");
  Expect(!sdk.Health(), "Health to fail after Close");
}

static void CallbackCallsSdkAndUnsubscribes() {
  agones::SDK sdk;
  std::promise<void> subscribed;
  const auto labelled = std::make_shared<std::promise<bool>>();
  agones::Subscription watch;
  watch = sdk.Subscribe([&, labelled](const auto&) {
    subscribed.get_future().wait();
    watch.Unsubscribe();
    labelled->set_value(sdk.SetLabel("from", "callback").ok());
  });
  subscribed.set_value();
  Expect(labelled->get_future().get(), "a call from a callback to succeed");
}

static void HandlesOutliveSdk() {
  auto sdk = std::make_unique<agones::SDK>();
  const auto watch = sdk->Subscribe([](const auto&) {});
  const auto beta = sdk->Beta();
  sdk.reset();
  Expect(beta.IncrementCounter("rooms", 1).error_code() == agones::CANCELLED, "destruction to cancel later calls");
}

static void ThreadsShareSdk() {
  agones::Options options;
  options.call_timeout = std::chrono::milliseconds::max();
  agones::SDK sdk(options);
  Expect(sdk.Beta().SetCounterCount("rooms", 0).ok(), "an unlimited timeout to work");
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; i++) {
    threads.emplace_back([&] { Expect(sdk.Health() && sdk.Beta().IncrementCounter("rooms", 1).ok(), "an increment"); });
  }
  for (auto& thread : threads) thread.join();
  std::int64_t count = 0;
  Expect(sdk.Beta().GetCounterCount("rooms", &count).ok() && count == 8, "each increment to count once");
}

int main() {
  CloseEndsBlockingWatch();
  CallbackCallsSdkAndUnsubscribes();
  HandlesOutliveSdk();
  ThreadsShareSdk();
  Expect(agones::SDK().SetAnnotation("k", "\xff").error_code() == agones::INVALID_ARGUMENT, "invalid UTF-8 to fail");
}
