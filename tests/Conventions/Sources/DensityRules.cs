using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace OpSync.Conventions.Sources;

/// <summary>Rules against dense expressions that the analyzers do not cover.</summary>
internal static class DensityRules
{
    /// <summary>Finds <c>(a, b) = (x, y)</c>, except swaps. The Keccak kernels assign one row of their state per line.</summary>
    public static IEnumerable<string> TupleAssignments(SourceFile file) =>
        from assignment in file.Nodes<AssignmentExpressionSyntax>()
        where file.Path is not ("src/Codec/Keccak/KeccakPermutation.cs" or "src/Codec/Keccak/KeccakPlanes.cs")
        where IsParallel(assignment)
        select $"{file.At(assignment)} assigns several values at once. Use one statement for each.";

    /// <summary>Finds a conditional within another, also in an argument or an interpolation, but not in a lambda.</summary>
    public static IEnumerable<string> NestedConditionals(SourceFile file) =>
        from conditional in file.Nodes<ConditionalExpressionSyntax>()
        let enclosing = conditional.Ancestors().TakeWhile(static n => n is not (LambdaExpressionSyntax or StatementSyntax))
        where enclosing.OfType<ConditionalExpressionSyntax>().Any()
        select $"{file.At(conditional)} nests conditional operators. Use a variable, a guard or a switch.";

    private static bool IsParallel(AssignmentExpressionSyntax assignment) => assignment switch
    {
        { Left: TupleExpressionSyntax left, Right: TupleExpressionSyntax right } => !ItemsOf(left).SetEquals(ItemsOf(right)),
        { Left: DeclarationExpressionSyntax, Right: TupleExpressionSyntax } => true,
        _ => false,
    };

    private static HashSet<string> ItemsOf(TupleExpressionSyntax tuple) => [.. tuple.Arguments.Select(static a => a.ToString())];
}
