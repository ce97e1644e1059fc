/// The warnings for valid objects, in kube-apiserver's wording. Strategies select among them.
enum ObjectWarnings {}
