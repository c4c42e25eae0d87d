/**
 * The client of the key-value store Parley. Begin with {@link example.parley.Parley#builder}. The
 * manual is docs/use/java.md.
 */
package example.parley;
