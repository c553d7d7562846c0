using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using OpSync.Conventions.Sources;

namespace OpSync.Conventions.Grains;

/// <summary>Finds which grain calls which, by reading the source.</summary>
/// <remarks>
/// <code>
/// src/Contracts   IChainGrain GetChain(this IGrainFactory ...)    GetChain leads to IChainGrain
/// src/Grains      GrainFactory.GetChain(id).RangeMoved(...)       a call of the grain class in this file
///                                                                 or of each grain that uses the helper in this file
/// </code>
/// It reads code as this repository writes it and is no proof: a reference that travels through an untyped variable escapes it.
/// </remarks>
internal sealed class CallReader
{
    private readonly Dictionary<string, string> _getters;
    private readonly HashSet<string> _oneWay;
    private readonly SourceFile[] _files;
    private readonly ILookup<string, string> _grains;   // grain classes by file

    /// <param name="grains">The sources of src/Grains and src/Modules.</param>
    /// <param name="contracts">The sources of src/Contracts: how grains are found, and which methods are one-way.</param>
    public CallReader(IEnumerable<SourceFile> grains, IEnumerable<SourceFile> contracts)
    {
        MethodDeclarationSyntax[] methods = [.. contracts.SelectMany(static f => f.Nodes<MethodDeclarationSyntax>())];
        _getters = methods.Where(IsGetter).DistinctBy(static m => m.Identifier.Text)
            .ToDictionary(static m => m.Identifier.Text, static m => $"{m.ReturnType}");
        _oneWay =
        [
            .. from method in methods
               where method.AttributeLists.SelectMany(static l => l.Attributes).Any(static a => $"{a.Name}" == "OneWay")
               select $"{((TypeDeclarationSyntax)method.Parent!).Identifier}.{method.Identifier}",
        ];
        _files = [.. grains];
        _grains = _files.SelectMany(static f => TypeNames(f).Select(name => (f.Path, Name: name)))
            .Where(static type => type.Name.EndsWith("Grain", StringComparison.Ordinal))
            .ToLookup(static type => type.Path, static type => type.Name);
    }

    /// <summary>The grain classes.</summary>
    public IEnumerable<string> Grains => _grains.SelectMany(static g => g).Distinct();

    /// <summary>All calls, those of helpers once for each grain that uses them.</summary>
    public IEnumerable<GrainCall> Calls => _files.SelectMany(CallsOf);

    /// <summary>Returns true if the called method is one-way.</summary>
    public bool IsOneWay(GrainCall call) => _oneWay.Contains($"{call.Target}.{call.Method}");

    private IEnumerable<GrainCall> CallsOf(SourceFile file)
    {
        foreach ((SyntaxNode reference, string target) in References(file))
        {
            foreach (string owner in OwnersOf(file))
            {
                yield return new GrainCall(file.At(reference), owner, target, MethodCalledOn(reference), IsAwaited(reference));
            }
        }
    }

    /// <summary>
    /// Returns the grains declared in a file, or else the grains that use its types, directly or through other helpers.
    /// </summary>
    private HashSet<string> OwnersOf(SourceFile file)
    {
        HashSet<string> owners = [];
        HashSet<SourceFile> seen = [file];
        Queue<SourceFile> open = new(seen);
        while (open.TryDequeue(out SourceFile? next))
        {
            if (_grains.Contains(next.Path))
            {
                owners.UnionWith(_grains[next.Path]);
                continue;
            }

            HashSet<string> names = [.. TypeNames(next)];
            foreach (SourceFile user in _files.Where(f => names.Overlaps(UsedNames(f))))
            {
                if (seen.Add(user)) open.Enqueue(user);
            }
        }

        return owners;
    }

    /// <summary>Finds where a file obtains grain references, and the calls on variables and members that hold one.</summary>
    private IEnumerable<(SyntaxNode Reference, string Target)> References(SourceFile file)
    {
        ILookup<string, string> holders = file.Nodes<SyntaxNode>().Select(DeclarationOf).Where(static d => IsGrain(d.Type))
            .ToLookup(static d => d.Name, static d => $"{d.Type}".TrimEnd('?'));
        foreach (SimpleNameSyntax name in file.Nodes<SimpleNameSyntax>())
        {
            if (name.Identifier.GetPreviousToken().IsKind(SyntaxKind.DotToken))
            {
                if (name.Parent?.Parent is InvocationExpressionSyntax call && TargetOfGetter(name) is { } obtained)
                {
                    yield return (call, obtained);
                }

                continue;
            }

            SyntaxNode reference = name.Parent is InvocationExpressionSyntax ? name.Parent : name;
            foreach (string target in holders[name.Identifier.Text].Distinct())
            {
                if (MethodCalledOn(reference).Length > 0) yield return (reference, target);
            }
        }
    }

    /// <summary>Returns the interface that a factory method returns: empty if unknown, and null for other methods.</summary>
    private string? TargetOfGetter(SimpleNameSyntax method) => method.Identifier.Text == "GetGrain"
        ? $"{(method as GenericNameSyntax)?.TypeArgumentList.Arguments[0]}"
        : _getters.GetValueOrDefault(method.Identifier.Text);

    private static (TypeSyntax? Type, string Name) DeclarationOf(SyntaxNode node) => node switch
    {
        VariableDeclaratorSyntax { Parent: VariableDeclarationSyntax parent } n => (parent.Type, n.Identifier.Text),
        DeclarationExpressionSyntax n => (n.Type, $"{n.Designation}"),
        DeclarationPatternSyntax n => (n.Type, $"{n.Designation}"),
        ForEachStatementSyntax n => (n.Type, n.Identifier.Text),
        ParameterSyntax n => (n.Type, n.Identifier.Text),
        PropertyDeclarationSyntax n => (n.Type, n.Identifier.Text),
        MethodDeclarationSyntax n => (n.ReturnType, n.Identifier.Text),
        LocalFunctionStatementSyntax n => (n.ReturnType, n.Identifier.Text),
        _ => (null, ""),
    };

    /// <summary>Returns the method that is called on an expression; empty if there is none.</summary>
    private static string MethodCalledOn(SyntaxNode reference)
    {
        SyntaxToken next = reference.GetLastToken().GetNextToken();
        if (next.Text is "?" or "!") next = next.GetNextToken();
        return next is { Text: ".", Parent.Parent: InvocationExpressionSyntax } ? next.GetNextToken().Text : "";
    }

    /// <summary>Returns whether a call is part of an await expression in the same statement.</summary>
    private static bool IsAwaited(SyntaxNode reference) =>
        reference.Ancestors().TakeWhile(static n => n is not StatementSyntax).Any(static n => n is AwaitExpressionSyntax);

    private static bool IsGetter(MethodDeclarationSyntax method) =>
        IsGrain(method.ReturnType) && $"{method.ParameterList.Parameters.FirstOrDefault()?.Type}" == "IGrainFactory";

    private static bool IsGrain(TypeSyntax? type) =>
        type?.ToString().TrimEnd('?') is ['I', _, .. var rest] && rest.EndsWith("Grain", StringComparison.Ordinal);

    private static IEnumerable<string> TypeNames(SourceFile file) => file.Nodes<TypeDeclarationSyntax>()
        .Where(static type => type is not InterfaceDeclarationSyntax).Select(static type => type.Identifier.Text);

    private static IEnumerable<string> UsedNames(SourceFile file) =>
        file.Nodes<SimpleNameSyntax>().Select(static name => name.Identifier.Text).Concat(TypeNames(file));
}
