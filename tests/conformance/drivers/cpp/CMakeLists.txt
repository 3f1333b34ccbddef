cmake_minimum_required(VERSION 4.4)
project(driver LANGUAGES CXX)

find_package(agones 0.1 CONFIG REQUIRED)
find_package(nlohmann_json REQUIRED)
add_executable(driver driver.cc)
target_compile_features(driver PRIVATE cxx_std_23)
target_link_libraries(driver PRIVATE agones nlohmann_json::nlohmann_json)

# Stands for a game that is built as C++17. In system headers, GCC would accept some newer features without a warning.
add_executable(lifetime-test lifetime_test.cc)
set_target_properties(lifetime-test PROPERTIES CXX_STANDARD 17 NO_SYSTEM_FROM_IMPORTED ON)
target_compile_options(lifetime-test PRIVATE -pedantic-errors)
target_link_libraries(lifetime-test PRIVATE agones)
