using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;

namespace OpSync.Conventions.Sources;

/// <summary>A text file of the repository.</summary>
/// <param name="Path">Path below the root, with forward slashes.</param>
/// <param name="Text">Content.</param>
internal sealed record SourceFile(string Path, string Text)
{
    private SyntaxNode[]? _nodes;

    /// <summary>The root of the file's C# syntax tree.</summary>
    public SyntaxNode Root => Nodes<SyntaxNode>().First();

    /// <summary>Folder names and file name.</summary>
    public string[] Parts => Path.Split('/');

    /// <summary>Returns the C# syntax nodes of a type, in source order. The file is parsed on first use.</summary>
    public IEnumerable<T> Nodes<T>()
        where T : SyntaxNode
    {
        _nodes ??= [.. CSharpSyntaxTree.ParseText(Text).GetRoot().DescendantNodesAndSelf()];
        return _nodes.OfType<T>();
    }

    /// <summary>Returns the path and line of a node, for messages.</summary>
    public string At(SyntaxNodeOrToken node) => $"{Path}:{LineOf(node.SpanStart)}";

    /// <summary>1-based line of an offset.</summary>
    public int LineOf(int offset) => Text.AsSpan(0, offset).Count('\n') + 1;
}
