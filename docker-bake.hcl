variable "REGISTRY" {
  default = "localhost"
}

variable "TAG" {
  default = "0.14.0"
}

# Comma-separated, such as linux/amd64,linux/arm64. Empty builds for this machine.
variable "PLATFORMS" {
  default = ""
}

group "default" {
  targets = ["images"]
}

target "images" {
  matrix = {
    image = ["controller", "extensions", "allocator", "processor", "ping", "hooks", "sdk", "simple-game-server", "runner"]
  }
  name      = image
  target    = image
  tags      = ["${REGISTRY}/stadion-${image}:${TAG}"]
  platforms = compact(split(",", PLATFORMS))
}
