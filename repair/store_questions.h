// Repair asks its store many questions at once, since all that wait share one hop to its threads.
//
// The store may take fewer. Those that it refused behind one that it answered are asked again, so
// each attempt brings an answer or an error.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "base/lifetime.h"
#include "storage/store.h"

namespace parley::repair {

inline constexpr std::size_t kMaxQuestionsAtOnce = 128;

template <typename T>
bool is_asked_again(const Result<T>& answer, std::size_t place) {
  return place > 0 && !answer && answer.error().code == ErrorCode::Overloaded;
}

template <typename T, typename Question>
struct StoreQuestions {
  static void ask_next(const std::shared_ptr<StoreQuestions>& all) {
    const std::size_t at = all->answers.size();
    const std::size_t count = std::min(all->questions.size() - at, kMaxQuestionsAtOnce);
    if (count == 0) return all->done(std::move(all->answers));
    all->window.assign(count, T{});
    all->waiting = count;
    for (std::size_t i = 0; i < count; ++i) {
      all->ask(all->questions[at + i], all->alive.guard([all, i](Result<T> answer) {
        all->window[i] = std::move(answer);
        if (--all->waiting == 0) on_window(all);
      }));
    }
  }
  static void on_window(const std::shared_ptr<StoreQuestions>& all) {
    for (std::size_t i = 0; i < all->window.size() && !is_asked_again(all->window[i], i); ++i) {
      if (!all->window[i]) return all->done(all->window[i].error());
      all->answers.push_back(std::move(*all->window[i]));
    }
    ask_next(all);
  }

  const Lifetime& alive;
  std::vector<Question> questions;
  std::function<void(const Question&, storage::Completion<T>)> ask;
  storage::Completion<std::vector<T>> done;
  std::vector<T> answers = {};
  std::vector<Result<T>> window = {};
  std::size_t waiting = 0;
};

// `done` gets what `ask(question, completion)` brings for each question, or the first error, unless
// `alive` dies first. Without questions it comes inside the call.
template <typename T, typename Question, typename Ask>
void ask_all(const Lifetime& alive, std::vector<Question> questions, const Ask& ask,
             storage::Completion<std::vector<T>>&& done) {
  using All = StoreQuestions<T, Question>;
  All::ask_next(std::make_shared<All>(All{alive, std::move(questions), ask, std::move(done)}));
}

}  // namespace parley::repair
