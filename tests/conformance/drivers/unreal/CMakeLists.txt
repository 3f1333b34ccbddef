cmake_minimum_required(VERSION 4.4)
project(driver LANGUAGES CXX)

find_package(nlohmann_json REQUIRED)
find_package(Threads REQUIRED)
include(../cmake/agonesHttplib.cmake)

# Makes each of the engine's include paths resolve to the stand-in that declares its types.
function(stand_in name)
  foreach(header ${ARGN})
    file(GENERATE OUTPUT include/${header}.h CONTENT "#include \"engine/${name}.h\"\n")
  endforeach()
endfunction()
stand_in(Core CoreMinimal Misc/CoreMisc Modules/ModuleManager)
stand_in(Objects Containers/Ticker Engine/GameInstance Kismet/GameplayStatics Subsystems/GameInstanceSubsystem
  Components/ActorComponent TimerManager AgonesSubsystem.generated Classes.generated ExampleGameInstance.generated)
stand_in(Json Dom/JsonObject Dom/JsonValue
  Serialization/JsonReader Serialization/JsonSerializer Serialization/JsonWriter)
stand_in(Network GenericPlatform/GenericPlatformHttp HttpModule Interfaces/IHttpRequest Interfaces/IHttpResponse
  IWebSocket WebSocketsModule)

set(module ../package/Agones/Source/Agones)
file(GLOB sources ${module}/Private/*.cpp ../package/example/*.cpp *.cpp)
add_executable(driver ${sources})
# Unreal Engine 5.0 compiles plugins as C++17.
set_target_properties(driver PROPERTIES CXX_STANDARD 17 UNITY_BUILD ON)
target_include_directories(driver PRIVATE . ${CMAKE_BINARY_DIR}/include ${module}/Public ../package/example)
target_link_libraries(driver PRIVATE httplib::httplib nlohmann_json::nlohmann_json Threads::Threads)
