#pragma once

#include "client.h"

namespace agones::internal {

/// Sends health pings on a background thread. At most one is in flight and one is queued.
class HealthPinger {
 public:
  explicit HealthPinger(Client& client) : client_(client), thread_([this] { Run(); }) {}

  ~HealthPinger() { client_.lifetime.Cancel(); }

  bool Ping() {
    client_.lifetime.Update([this] { queued_ = true; });
    return last_succeeded_ && !client_.lifetime.cancelled();
  }

 private:
  void Run() {
    while (client_.lifetime.Wait(Deadline(), [this] { return std::exchange(queued_, false); })) {
      const Status status = client_.Call("POST", "/health");
      if (last_succeeded_.exchange(status.ok())) client_.Report(status);
    }
  }

  Client& client_;
  bool queued_ = false;
  std::atomic<bool> last_succeeded_ = true;
  // Declared last, so that it is joined before the other members are destroyed.
  std::jthread thread_;
};

}  // namespace agones::internal
