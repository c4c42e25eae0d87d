// A plugin of clang-tidy. Its checks look at every declaration that a source includes, and show
// nothing of what they find in system headers. With this they do not look there: a third of the
// time. tools/dev/lint.sh compiles it.
#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/Basic/SourceManager.h>
#include <clang/Frontend/FrontendAction.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

#include <memory>
#include <string>
#include <vector>

namespace {

class OwnCode : public clang::ASTConsumer {
  void HandleTranslationUnit(clang::ASTContext& context) override {
    const clang::SourceManager& places = context.getSourceManager();
    std::vector<clang::Decl*> own;
    // What a precompiled header declares stays on the disk.
    for (clang::Decl* declaration : context.getTranslationUnitDecl()->noload_decls()) {
      const auto place = places.getExpansionLoc(declaration->getLocation());
      if (place.isValid() && !places.isInSystemHeader(place)) own.push_back(declaration);
    }
    context.setTraversalScope(own);
  }
};

class BeforeChecks : public clang::PluginASTAction {
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance& /*compiler*/,
                                                        llvm::StringRef /*file*/) override {
    return std::make_unique<OwnCode>();
  }
  bool ParseArgs(const clang::CompilerInstance& /*compiler*/,
                 const std::vector<std::string>& /*arguments*/) override {
    return true;
  }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<BeforeChecks> kAdded("own-code", "checks own code only");

}  // namespace
