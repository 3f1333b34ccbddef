cmake_minimum_required(VERSION 4.4)
project(agones VERSION 0.14.0 DESCRIPTION "Stadion's game server SDK" LANGUAGES CXX)

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16)
  message(FATAL_ERROR "The SDK needs GCC 16 or later, but ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}. "
    "Set CXX to a newer compiler, and run cmake again with --fresh.")
endif()

include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

find_package(Threads REQUIRED)
find_package(nlohmann_json 3.11 REQUIRED)
include(cmake/agonesHttplib.cmake)

add_library(agones STATIC src/client.cc src/http.cc src/json.cc src/sdk.cc)
# The public headers are C++17, so that existing games can keep their standard.
target_compile_features(agones PRIVATE cxx_std_23 INTERFACE cxx_std_17)
set_target_properties(agones PROPERTIES POSITION_INDEPENDENT_CODE ON CXX_SCAN_FOR_MODULES OFF)
target_include_directories(agones PUBLIC
  $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}/include>
  $<INSTALL_INTERFACE:${CMAKE_INSTALL_INCLUDEDIR}>)
target_link_libraries(agones
  PUBLIC Threads::Threads
  PRIVATE httplib::httplib $<BUILD_INTERFACE:nlohmann_json::nlohmann_json>)

set(config_dir ${CMAKE_INSTALL_LIBDIR}/cmake/agones)
# Later releases keep the API, so find_package(agones 0.1) must accept them.
write_basic_package_version_file(agonesConfigVersion.cmake COMPATIBILITY AnyNewerVersion)
install(TARGETS agones EXPORT agonesTargets)
install(EXPORT agonesTargets DESTINATION ${config_dir})
install(DIRECTORY include/ TYPE INCLUDE)
install(FILES cmake/agonesConfig.cmake cmake/agonesHttplib.cmake ${CMAKE_CURRENT_BINARY_DIR}/agonesConfigVersion.cmake
  DESTINATION ${config_dir})
