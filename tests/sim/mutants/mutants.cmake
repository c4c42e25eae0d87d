# Planted bugs (docs/develop/simulation.md). The suite only plants them; this target compiles them.
add_custom_target(planted_programs)

function(parley_link_planted program)
  target_sources(${program} PRIVATE $<TARGET_OBJECTS:parley_mutants>)
  # An object of an archive may come in for a function of the standard library that it brings along.
  # What it has of ours is there already, and nobody calls it.
  target_link_options(${program} PRIVATE -Wl,--allow-multiple-definition)
  add_dependencies(planted_programs ${program})
endfunction()

# The sources concerned are copied with a switch for each bug. With all others of their libraries
# they stand before the floors' archives: the linker takes nothing of these from there, where several
# sources may be one object.
function(parley_mutants)
  set(planted ${PROJECT_BINARY_DIR}/planted)
  set(lists)
  set(sources)
  # In the order of --list-mutants.
  foreach(floor replication repair storage membership runtime api security layout serial eventual
                own_writes partitions dcs machines doctor restore migration rules)
    set(list ${PROJECT_SOURCE_DIR}/tests/sim/mutants/plants/${floor}.txt)
    file(STRINGS ${list} named REGEX "^[a-z0-9_/]+\\.cpp$")
    list(APPEND lists ${list})
    list(APPEND sources ${named})
  endforeach()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${lists})
  list(REMOVE_DUPLICATES sources)
  list(TRANSFORM sources REPLACE "^(api/[a-z]+|migration/[a-z]+|[a-z]+)/.*" "\\1/*.cpp"
       OUTPUT_VARIABLE folders)
  list(REMOVE_DUPLICATES folders)
  list(REMOVE_ITEM folders tests/*.cpp)
  list(TRANSFORM folders PREPEND ${PROJECT_SOURCE_DIR}/)
  file(GLOB_RECURSE others CONFIGURE_DEPENDS ${folders})
  list(TRANSFORM sources PREPEND ${planted}/ OUTPUT_VARIABLE copies)
  list(TRANSFORM sources PREPEND ${PROJECT_SOURCE_DIR}/)
  list(REMOVE_ITEM others ${sources})
  list(APPEND copies ${planted}/planted.cpp)
  add_executable(parley-plant tests/sim/mutants/plant.cpp)
  set_target_properties(parley-plant PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${planted})
  add_custom_command(OUTPUT ${copies}
    COMMAND parley-plant ${PROJECT_SOURCE_DIR} ${planted} ${lists}
    DEPENDS parley-plant ${lists} ${sources}
    COMMENT "Planting bugs in copies of the sources" VERBATIM)
  # A bug whose place has gone ends the build.
  add_custom_target(planted_sources ALL DEPENDS ${copies})
  add_test(NAME sim.plant COMMAND parley-plant ${PROJECT_SOURCE_DIR} ${planted}/unfit
                                  ${PROJECT_SOURCE_DIR}/tests/sim/mutants/unfit.txt)
  set_tests_properties(sim.plant PROPERTIES PASS_REGULAR_EXPRESSION
    "unfit.txt:5: error: the bug forgotten cannot be planted: replication/level.cpp lacks")
  # A bug in a checker is only for scripted cases, since the daemon has no simulator.
  set(checkers ${copies})
  list(FILTER checkers INCLUDE REGEX /planted/tests/)
  list(FILTER copies EXCLUDE REGEX /planted/tests/)
  set(planted_checkers ${checkers} PARENT_SCOPE)
  add_library(parley_mutants OBJECT ${copies} ${others})
  add_dependencies(parley_mutants planted_sources)
  target_link_libraries(parley_mutants PRIVATE parley_node PkgConfig::PARLEY_LUA)
  parley_define_version(parley_mutants)
  target_compile_options(parley_mutants PRIVATE -Wno-maybe-uninitialized)  # as for api/capnp
  add_executable(parley-sim-mutants tests/sim/mutants/mutant_hunt.cpp)
  foreach(property LINK_LIBRARIES LINK_OPTIONS)
    get_property(value TARGET parley-sim PROPERTY ${property})
    set_property(TARGET parley-sim-mutants PROPERTY ${property} ${value})
  endforeach()
  parley_link_planted(parley-sim-mutants)
  if(TEST sim.linked-whole.parley-sim)
    add_test(NAME sim.mutants.linked-whole
             COMMAND ${CMAKE_OBJDUMP} -p $<TARGET_FILE:parley-sim-mutants>)
    set_tests_properties(sim.mutants.linked-whole PROPERTIES
                         FAIL_REGULAR_EXPRESSION "NEEDED +lib(capnp|kj|sqlite3)")
  endif()
  # A daemon in which the environment plants one: does a demo see that its property is broken?
  add_executable(parleyd-mutants tests/mutants/planted_by_environment.cpp)
  target_link_libraries(parleyd-mutants PRIVATE parley_daemon_main)
  parley_link_planted(parleyd-mutants)
endfunction()
parley_mutants()

# test_mutants: the scripted cases that mutants.txt names, linked with the planted bugs. Their objects
# are those of the programs that they belong to, which CMake builds first.
function(parley_mutant_cases record)
  parley_test_program(test_mutants tests/mutants/planted_by_environment.cpp)
  target_sources(test_mutants PRIVATE ${planted_checkers})
  parley_link_planted(test_mutants)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${record})
  file(READ ${record} text)
  string(REGEX MATCHALL "tests/[a-z0-9_/]+_test\\.cpp" sources "${text}")
  set(objects)
  foreach(source ${sources})
    get_source_file_property(program ${source} TEST_PROGRAM)
    get_source_file_property(object ${source} COMPILED_IN)
    if(NOT object)
      set(object ${source})
    endif()
    list(APPEND objects $<FILTER:$<TARGET_OBJECTS:${program}>,INCLUDE,${object}>)
  endforeach()
  list(REMOVE_DUPLICATES objects)
  target_link_libraries(test_mutants PRIVATE ${objects})
  target_link_libraries(test_mutants PRIVATE parley_simulator parley_runtime_harness
                        parley_storage_harness parley_membership_harness parley_api_harness
                        parley_node_harness parley_migration_harness)
endfunction()
parley_mutant_cases(${CMAKE_CURRENT_LIST_DIR}/mutants.txt)

# Replays one bug of flawed_record.txt, and checks both the output and the exit status.
function(parley_replay_test name bug seeds status output)
  add_test(NAME sim.mutants.${name} COMMAND sh -c "\"$@\"; echo exit $?" sh
           $<TARGET_FILE:parley-sim-mutants> --replay ${CMAKE_CURRENT_LIST_DIR}/flawed_record.txt
           --only ${bug} --hunt-seeds ${seeds})
  set_tests_properties(sim.mutants.${name} PROPERTIES TIMEOUT 400
                       PASS_REGULAR_EXPRESSION "${output}.*exit ${status}\n")
endfunction()

if(NOT PARLEY_ASAN AND NOT PARLEY_TSAN)  # the sanitizers have nothing to say about planted bugs
  add_test(NAME sim.mutants COMMAND parley-sim-mutants --jobs 2
           --replay ${CMAKE_CURRENT_LIST_DIR}/mutants.txt)
  set_tests_properties(sim.mutants PROPERTIES TIMEOUT 1800)  # every hint may be stale
  parley_replay_test(any_checker quorum_off_by_one 0 0 "1 of 1 mutants found")
  parley_replay_test(stale_hint seeds_only_to_join 200 0 "stale hint: seed 1 passes.*found by seed")
  parley_replay_test(never_found disk_full_for_ever 2 1 "not found within 2 seeds")
  parley_replay_test(failing_seed hint_counts_as_ack 2 1
                     "fails without the bug.*fails by itself.* 4 complaints")
  parley_replay_test(missing_case sole_mark_lost 2 1 "no such case. fails without the bug")
  parley_replay_test(passing_case only_copy_expires 2 1 "the case .* passes with the bug")
  parley_replay_test(other_rule full_disk_is_only_low 1 1 "names-clock is not found.* 1 complaints")
  parley_replay_test(crash_is_no_rule dot_given_twice 1 1 "not found within 1 seeds")
  parley_replay_test(empty_selection never_redials 2 1 "the selection is empty")
endif()
