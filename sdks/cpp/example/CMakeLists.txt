cmake_minimum_required(VERSION 4.4)
project(echo-game LANGUAGES CXX)

find_package(agones CONFIG REQUIRED)
add_executable(echo-game main.cc)
target_compile_features(echo-game PRIVATE cxx_std_23)
target_link_libraries(echo-game PRIVATE agones)
