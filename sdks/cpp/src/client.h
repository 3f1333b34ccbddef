#pragma once

#include "agones/sdk.h"
#include "cancellation.h"
#include "http.h"
#include "json.h"

namespace agones::internal {

/// Applies the SDK's rules for deadlines, retries and reconnection.
class Client {
 public:
  explicit Client(Options options);

  Status Connect() const;
  Status Call(const std::string& method, const std::string& path, const Fields& fields = {},
              Response* response = nullptr) const;
  Status Watch(const GameServerCallback& callback, const Cancellation& cancellation) const;
  /// Passes a failure to Options::on_error, unless the game is shutting down.
  void Report(const Status& status) const;

  Cancellation lifetime;
  std::atomic<bool> shut_down = false;

 private:
  HttpRequest Request(const std::string& method, const std::string& path) const;
  Status Send(const HttpRequest& request, Response* response) const;

  Options options_;
  std::string host_;
  int port_ = 0;
  Status configuration_;
  Clock::time_point created_ = Clock::now();
};

}  // namespace agones::internal
