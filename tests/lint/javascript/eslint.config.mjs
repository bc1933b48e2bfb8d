// The ESLint rules of javascript.sh. The console runs in users' browsers, so
// it is limited to ES2020.
import globals from "globals";

export default [{
    languageOptions: {
        ecmaVersion: 2020,
        sourceType: "module",
        globals: globals.browser,
    },
    rules: {
        "eqeqeq": "error",
        "no-undef": "error",
        "no-unused-vars": "error",
        "no-var": "error",
        "prefer-const": "error",
    },
}];
