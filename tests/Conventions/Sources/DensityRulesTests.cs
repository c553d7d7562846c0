using Xunit;

namespace OpSync.Conventions.Sources;

public sealed class DensityRulesTests
{
    [Fact]
    public void Sources_have_no_tuple_assignments_except_swaps() =>
        Faults.None(SourceTree.CSharp("src").SelectMany(DensityRules.TupleAssignments));

    [Fact]
    public void Sources_have_no_nested_conditionals() =>
        Faults.None(SourceTree.CSharp("src").SelectMany(DensityRules.NestedConditionals));

    [Theory]
    [InlineData("(a, b) = (1, 2);", true)]
    [InlineData("(int a, int b) = (1, 2);", true)]
    [InlineData("var (a, b) = (1, 2);", true)]
    [InlineData("(a, b) = (b, 0);", true)]
    [InlineData("(a, b[0]) = (b[0], a);", false)]
    [InlineData("(a, b) = Split(); pair = (1, 2);", false)]
    public void Tuple_assignment_is_detected(string code, bool found) =>
        Assert.Equal(found, DensityRules.TupleAssignments(new SourceFile("src/A.cs", code)).Any());

    [Theory]
    [InlineData("x = a ? 1 : b ? 2 : 3;", true)]
    [InlineData("x = a ? F(b ? 1 : 2) : 3;", true)]
    [InlineData("x = a ? $\"{(b ? 1 : 2)}\" : null;", true)]
    [InlineData("x = F(a ? 1 : 2, b ? 3 : 4);", false)]
    [InlineData("x = a ? F(b => b ? 1 : 2) : 3;", false)]
    public void Nested_conditional_is_detected(string code, bool found) =>
        Assert.Equal(found, DensityRules.NestedConditionals(new SourceFile("src/A.cs", code)).Any());
}
